"""django.contrib.postgres: text search and an exclusion constraint."""

import sys

import django
from django.conf import settings
from django.contrib.postgres import constraints, fields, indexes, search
from django.db import IntegrityError, connection, models

settings.configure(INSTALLED_APPS=["django.contrib.postgres"], DATABASES={"default": {
    "ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": "postgres", "HOST": "127.0.0.1",
    "PORT": sys.argv[1]}})
django.setup()


class Talk(models.Model):
    title = models.CharField(max_length=80)
    summary = models.TextField()
    words = search.SearchVectorField(null=True)
    hours = fields.IntegerRangeField()

    class Meta:
        app_label = "conference"
        indexes = [indexes.GinIndex(fields=["words"], name="by_words"),
                   indexes.GinIndex(search.SearchVector("summary", config="english"), name="by_summary")]
        constraints = [constraints.ExclusionConstraint(name="one_at_a_time", expressions=[("hours", "&&")],
                                                       condition=~models.Q(title="Break"))]


with connection.schema_editor() as editor:
    editor.create_model(Talk)
for title, summary, hour in (("Moons", "Orbits of the outer planets", 9), ("Planets", "How gears model orbits", 11),
                             ("Comets", "Too late", 10), ("Break", "Tea", 10)):
    try:
        Talk.objects.create(title=title, summary=summary, hours=(hour, hour + 2))
    except IntegrityError as error:
        print(error)
Talk.objects.update(words=search.SearchVector("title", weight="A") + search.SearchVector("summary", config="english"))
print(Talk.objects.filter(summary__search="orbiting").count())
SEARCHES = {"planet": "plain", "outer planet": "phrase", "orb:* & !moon": "raw", "tea or gear": "websearch"}
for text, kind in SEARCHES.items():
    query = search.SearchQuery(text, search_type=kind, config="english")
    found = Talk.objects.filter(words=query).annotate(
        rank=search.SearchRank(models.F("words"), query, weights=[0.2, 0.4, 0.6, 0.8]),
        line=search.SearchHeadline("summary", query, start_sel="[", stop_sel="]"))
    print(list(found.order_by("-rank", "title").values_list("title", "rank", "line")))
with connection.schema_editor() as editor:
    editor.delete_model(Talk)
