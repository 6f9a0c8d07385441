"""Rows that the next migration has to change: PostgreSQL does not alter a table in the transaction that filled it."""

from django.db import migrations


def add_homer(apps, _editor):
    author = apps.get_model("library", "Author").objects.create(name="Homer")
    apps.get_model("library", "Book").objects.create(author=author, title="Odyssey")


def remove_homer(apps, _editor):
    apps.get_model("library", "Author").objects.filter(name="Homer").delete()


class Migration(migrations.Migration):
    dependencies = [("library", "0001_initial")]
    operations = [migrations.RunPython(add_homer, remove_homer)]
