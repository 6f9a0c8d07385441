"""A library of six tables, as its last migration leaves it."""

from django.db import models


class Author(models.Model):
    name = models.CharField(max_length=80, db_index=True)
    born = models.PositiveSmallIntegerField(null=True)
    country = models.CharField(max_length=2, default="??")


class Tag(models.Model):
    name = models.SlugField(unique=True)


class Book(models.Model):
    author = models.ForeignKey(Author, models.CASCADE, related_name="books")
    title = models.TextField()
    price = models.DecimalField(max_digits=8, decimal_places=2, default=1)
    tags = models.ManyToManyField(Tag)

    class Meta:
        unique_together = [("author", "title")]
        indexes = [models.Index(fields=["-price", "title"], name="book_by_price")]

    def __str__(self):
        return self.title


class Member(models.Model):
    email = models.EmailField(unique=True)
    joined = models.DateField(null=True)
    card = models.UUIDField(null=True)


class Review(models.Model):
    book = models.ForeignKey(Book, models.CASCADE)
    member = models.ForeignKey(Member, models.PROTECT)
    stars = models.IntegerField()
    written = models.DateTimeField(auto_now_add=True)

    class Meta:
        constraints = [models.CheckConstraint(check=models.Q(stars__range=(1, 5)), name="one_to_five_stars"),
                       models.UniqueConstraint(fields=["book", "member"], name="one_review_each")]


class Loan(models.Model):
    book = models.ForeignKey(Book, models.CASCADE)
    member = models.ForeignKey(Member, models.SET_NULL, null=True)
    days = models.BigIntegerField()
