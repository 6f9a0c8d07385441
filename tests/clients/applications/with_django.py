#!/usr/bin/python3
"""Django: its own applications and one with six tables, created, migrated, used and taken back."""

import sys

import django
from django.conf import settings
from django.core.management import call_command
from django.db import IntegrityError, connection, transaction

sys.path.insert(0, __file__.rsplit("/", 1)[0] + "/django_library")
settings.configure(
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": "postgres",
                           "HOST": "127.0.0.1", "PORT": sys.argv[1]}},
    INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth", "django.contrib.sessions", "library"],
    DEFAULT_AUTO_FIELD="django.db.models.BigAutoField", USE_TZ=True, SECRET_KEY="a test's")
django.setup()

from django.contrib.auth.models import Group, User  # noqa: E402
from django.db.models import Avg, Count, F, Max, Prefetch, Q, Sum  # noqa: E402
from library.models import Author, Book, Loan, Member, Review, Tag  # noqa: E402


def fill():
    ursula = Author.objects.create(name="Ursula", born=1929)
    stanislaw, created = Author.objects.get_or_create(name="Stanislaw", defaults={"born": 1921})
    print("created", created, Author.objects.get_or_create(name="Stanislaw")[1])
    Tag.objects.bulk_create([Tag(name=name) for name in ("space", "island", "magic")])
    Tag.objects.bulk_create([Tag(name="magic"), Tag(name="robots")], ignore_conflicts=True)
    for author, title, price, tags in ((ursula, "Earthsea", "12.50", "island magic"),
                                       (ursula, "The Dispossessed", "9.90", "space"),
                                       (stanislaw, "Solaris", "8.00", "space"),
                                       (stanislaw, "Cyberiad", "11.25", "space robots")):
        book = Book.objects.create(author=author, title=title, price=price)
        book.tags.set(Tag.objects.filter(name__in=tags.split()))
    members = [Member.objects.create(email=f"m{n}@example.org", joined="2024-02-29") for n in range(5)]
    for n, member in enumerate(members):
        Review.objects.create(book=Book.objects.order_by("title")[n % 4], member=member, stars=1 + n % 5)
        Loan.objects.create(book=Book.objects.order_by("title")[n % 3], member=member, days=7 * n)


def ask():
    print([(a.name, a.count, a.total) for a in
           Author.objects.annotate(count=Count("books"), total=Sum("books__price")).order_by("name")])
    print(list(Book.objects.filter(tags__name="space").order_by("-price").values_list("title", "author__name")))
    print(list(Book.objects.filter(Q(title__icontains="sol") | Q(price__gt=12)).order_by("id").values("id", "title")))
    print(Book.objects.aggregate(Max("price"), Avg("review__stars")))
    prefetched = Author.objects.prefetch_related(Prefetch("books", Book.objects.order_by("title"))).order_by("id")
    print([(a.name, [b.title for b in a.books.all()]) for a in prefetched])
    print(Book.objects.filter(title="Solaris").update(price=F("price") * 2), Book.objects.get(title="Solaris").price)
    with transaction.atomic():
        print(Book.objects.select_for_update(skip_locked=True).filter(loan__isnull=False).order_by("id").first())
    print(Book.objects.in_bulk([1, 3]))
    print(list(Member.objects.raw("SELECT id, email FROM library_member ORDER BY id LIMIT 2")))


def refused():
    for what in (lambda: Member.objects.create(email="m1@example.org"),
                 lambda: Book.objects.create(author_id=99, title="Nobody's"),
                 lambda: Review.objects.create(book_id=1, member_id=1, stars=9)):
        try:
            with transaction.atomic():
                what()
                connection.check_constraints()
            print("accepted")
        except IntegrityError as error:
            print(type(error.__cause__).__name__, str(error).splitlines())
    Author.objects.get(name="Ursula").delete()
    print(Book.objects.count(), Review.objects.count(), Loan.objects.count())


def look():
    with connection.cursor() as cursor:
        for table in sorted(connection.introspection.table_names(cursor)):
            columns = connection.introspection.get_table_description(cursor, table)
            print(table, [tuple(column[:2]) for column in columns])
            constraints = connection.introspection.get_constraints(cursor, table)
            for name in sorted(constraints):
                print("  ", name, constraints[name])


call_command("migrate", "library", "0001", verbosity=1)
call_command("migrate", verbosity=1)
call_command("makemigrations", "library", check=True, dry_run=True)
fill()
ask()
refused()
look()
User.objects.create_user("reader", password="of books").groups.add(Group.objects.create(name="readers"))
print(User.objects.get(username="reader").check_password("of books"))
call_command("migrate", "library", "zero", verbosity=1)
call_command("flush", interactive=False, verbosity=0)
print(User.objects.count())
for application in ("sessions", "auth", "contenttypes"):
    call_command("migrate", application, "zero", verbosity=0)
with connection.cursor() as last:
    last.execute("DROP TABLE django_migrations")
