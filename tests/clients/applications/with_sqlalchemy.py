#!/usr/bin/python3
"""SQLAlchemy and Alembic: six tables by migrations, used through the ORM, compared with their models, taken back."""

import sys
from decimal import Decimal

import sqlalchemy as sa
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.exc import IntegrityError
from sqlalchemy.orm import Session, declarative_base, joinedload, relationship, selectinload

Base = declarative_base()


class Customer(Base):
    __tablename__ = "customers"
    id = sa.Column(sa.Integer, primary_key=True)
    email = sa.Column(sa.String(120), nullable=False, unique=True)
    name = sa.Column(sa.String(80), index=True)
    orders = relationship("Order", back_populates="customer", cascade="all, delete-orphan")


class Product(Base):
    __tablename__ = "products"
    id = sa.Column(sa.BigInteger, sa.Identity(), primary_key=True)
    sku = sa.Column(sa.String(12), nullable=False)
    price = sa.Column(sa.Numeric(10, 2), sa.CheckConstraint("price >= 0", name="price_is_not_negative"))
    __table_args__ = (sa.UniqueConstraint("sku", name="one_sku"),)


class Order(Base):
    __tablename__ = "orders"
    id = sa.Column(sa.Integer, primary_key=True)
    customer_id = sa.Column(sa.ForeignKey("customers.id", ondelete="CASCADE"), nullable=False)
    state = sa.Column(sa.String(10), server_default="new", nullable=False)
    customer = relationship("Customer", back_populates="orders")
    lines = relationship("Line", cascade="all, delete-orphan", order_by="Line.product_id")
    __table_args__ = (sa.Index("open_orders", "customer_id", postgresql_where=sa.text("state = 'new'")),)


class Line(Base):
    __tablename__ = "lines"
    order_id = sa.Column(sa.ForeignKey("orders.id"), primary_key=True)
    product_id = sa.Column(sa.ForeignKey("products.id"), primary_key=True)
    count = sa.Column(sa.Integer, nullable=False)
    product = relationship("Product")


class Category(Base):
    __tablename__ = "categories"
    id = sa.Column(sa.Integer, primary_key=True)
    parent_id = sa.Column(sa.ForeignKey("categories.id", ondelete="SET NULL"))
    title = sa.Column(sa.Text, nullable=False)
    children = relationship("Category", order_by="Category.title")


class Note(Base):
    __tablename__ = "notes"
    id = sa.Column(sa.Integer, primary_key=True)
    customer_id = sa.Column(sa.ForeignKey("customers.id", deferrable=True, initially="DEFERRED"))
    text = sa.Column(sa.Text)


def upgrade(op):
    """What migrations do beside creating tables; the models are what comes out."""
    for table in Base.metadata.sorted_tables:
        if table.name != "notes":
            table.create(op.get_bind())
    op.create_table("notes", sa.Column("id", sa.Integer, primary_key=True), sa.Column("txt", sa.String(10)),
                    sa.Column("old", sa.Integer))
    op.bulk_insert(sa.table("notes", sa.column("txt")), [{"txt": "first"}, {"txt": "second"}])
    op.alter_column("notes", "txt", new_column_name="text", type_=sa.Text, existing_type=sa.String(10))
    op.drop_column("notes", "old")
    op.add_column("notes", sa.Column("customer_id", sa.Integer))
    op.create_foreign_key("notes_customer_id_fkey", "notes", "customers", ["customer_id"], ["id"],
                          deferrable=True, initially="DEFERRED")
    op.add_column("notes", sa.Column("stars", sa.Integer, server_default="3", nullable=False))
    op.create_index("notes_by_stars", "notes", [sa.text("stars DESC"), "id"])
    op.create_check_constraint("up_to_five", "notes", "stars <= 5")
    print(op.get_bind().execute(sa.text("SELECT * FROM notes ORDER BY id")).fetchall())
    op.drop_constraint("up_to_five", "notes")
    op.drop_index("notes_by_stars", "notes")
    op.drop_column("notes", "stars")


def use(engine):
    with Session(engine) as session:
        pen, ink = Product(sku="pen", price=Decimal("1.20")), Product(sku="ink", price=Decimal("7"))
        ada = Customer(email="ada@example.org", name="Ada")
        ada.orders = [Order(lines=[Line(product=pen, count=3), Line(product=ink, count=1)]), Order(state="sent")]
        root = Category(title="all", children=[Category(title="paper"), Category(title="ink")])
        session.add_all([ada, root, Customer(email="bob@example.org")])
        session.commit()
        print(ada.id, [order.id for order in ada.orders], pen.id, ink.id, [child.title for child in root.children])
        total = sa.func.sum(Line.count * Product.price)
        print(session.execute(sa.select(Order.id, total).join(Order.lines).join(Line.product).group_by(Order.id)).all())
        for order in session.scalars(sa.select(Order).options(joinedload(Order.customer), selectinload(Order.lines))
                                     .order_by(Order.id)):
            print(order.id, order.state, order.customer.name, [(line.product.sku, line.count) for line in order.lines])
        upsert = insert(Product).values(sku="pen", price=2)
        upsert = upsert.on_conflict_do_update(constraint="one_sku", set_={"price": upsert.excluded.price})
        print(session.execute(upsert.returning(Product.id, Product.price)).all())
        session.commit()
        session.delete(ada)
        session.commit()
        print(session.scalar(sa.select(sa.func.count()).select_from(Line)))
        for wrong in (Customer(email="bob@example.org"), Product(sku="x", price=-1), Order(customer_id=99),
                      Note(customer_id=99), Order(state="new")):
            try:
                session.add(wrong)
                session.commit()
                print("accepted")
            except IntegrityError as error:
                session.rollback()
                fields = error.orig.diag
                print(error.orig.pgcode, fields.constraint_name, fields.table_name, fields.column_name,
                      fields.message_primary, fields.message_detail)


def look(engine):
    inspector = sa.inspect(engine)
    for table in sorted(inspector.get_table_names()):
        print(table)
        for column in inspector.get_columns(table):
            print("  ", {key: str(value) for key, value in sorted(column.items())})
        print("  ", inspector.get_pk_constraint(table))
        for found in (inspector.get_foreign_keys(table), inspector.get_indexes(table),
                      inspector.get_unique_constraints(table), inspector.get_check_constraints(table)):
            for item in sorted(found, key=lambda each: each["name"]):
                print("  ", item)


database = sa.create_engine(f"postgresql+psycopg2://postgres@127.0.0.1:{sys.argv[1]}/postgres")
with database.begin() as connection:
    upgrade(Operations(MigrationContext.configure(connection)))
use(database)
look(database)
with database.connect() as connection:
    print("differs from the models:", compare_metadata(
        MigrationContext.configure(connection, opts={"compare_type": True, "compare_server_default": True}),
        Base.metadata))
Base.metadata.drop_all(database)
print(sa.inspect(database).get_table_names())
