"""The library's first five tables."""

from django.db import migrations, models

KEY = ("id", models.BigAutoField(primary_key=True, auto_created=True, serialize=False, verbose_name="ID"))


class Migration(migrations.Migration):
    initial = True
    operations = [
        migrations.CreateModel("Author", [KEY, ("name", models.CharField(max_length=40)),
                                          ("born", models.PositiveSmallIntegerField(null=True))]),
        migrations.CreateModel("Book", [KEY, ("title", models.TextField()),
                                        ("price", models.DecimalField(max_digits=8, decimal_places=2, default=1)),
                                        ("author", models.ForeignKey("library.author", models.CASCADE,
                                                                     related_name="books"))]),
        migrations.CreateModel("Member", [KEY, ("email", models.EmailField(unique=True)),
                                          ("joined", models.DateField(null=True))]),
        migrations.CreateModel("Tag", [KEY, ("name", models.SlugField(unique=True))]),
        migrations.CreateModel("Loan", [KEY, ("length", models.IntegerField()),
                                        ("book", models.ForeignKey("library.book", models.CASCADE)),
                                        ("member", models.ForeignKey("library.member", models.SET_NULL, null=True))]),
        migrations.AddField("book", "tags", models.ManyToManyField("library.tag")),
        migrations.AlterUniqueTogether("book", {("author", "title")}),
    ]
