"""A sixth table, and what is changed most: names, types, defaults, indexes and constraints of tables with rows."""

from django.db import migrations, models
from django.db.models import Q


class Migration(migrations.Migration):
    dependencies = [("library", "0002_first_book")]
    operations = [
        migrations.CreateModel("Review", [
            ("id", models.BigAutoField(primary_key=True, auto_created=True, serialize=False, verbose_name="ID")),
            ("stars", models.IntegerField()), ("written", models.DateTimeField(auto_now_add=True)),
            ("book", models.ForeignKey("library.book", models.CASCADE)),
            ("member", models.ForeignKey("library.member", models.PROTECT))]),
        migrations.RenameField("loan", "length", "days"),
        migrations.AlterField("loan", "days", models.BigIntegerField()),
        migrations.AlterField("author", "name", models.CharField(max_length=80, db_index=True)),
        migrations.AddField("author", "country", models.CharField(max_length=2, default="??")),
        migrations.AddField("member", "card", models.UUIDField(null=True)),
        migrations.AddIndex("book", models.Index(fields=["-price", "title"], name="book_by_price")),
        migrations.AddConstraint("review", models.CheckConstraint(check=Q(stars__range=(1, 5)),
                                                                  name="one_to_five_stars")),
        migrations.AddConstraint("review", models.UniqueConstraint(fields=["book", "member"], name="one_review_each")),
    ]
