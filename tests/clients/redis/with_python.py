"""Celery, RQ, django-redis, limits and the lock of redis-py. The argument is clients, or the name of a worker."""

import contextlib
import itertools
import os
import sys
import threading
import time

import celery
import redis
import rq

URLS = [f"redis://127.0.0.1:{port}" for port in os.environ["PORTS"].split()]
HOLDERS = []


def record(*words):
    with open(os.environ["EVENTS"], "a") as events:
        events.write(" ".join(map(str, words)) + "\n")


def celery_task(url):
    @celery.Celery(broker=url).task(name="job", shared=False, lazy=False)
    def job(name):
        record("celery", "ran", "-", name)
    return job


def with_celery(url):
    task = celery_task(url)
    return lambda name: task.delay(name) and name


def with_rq(url):
    queue = rq.Queue(connection=redis.from_url(url))
    return lambda name: queue.enqueue("__main__.record", "rq", "ran", "-", name) and name


def with_django_redis(url):
    from django.conf import settings
    if not settings.configured:
        settings.configure()
    from django_redis.cache import RedisCache  # older versions read the settings on import
    cache = RedisCache(url, {})
    cache.add("visits", 0, timeout=None)
    return lambda _: cache.incr("visits")


def with_limits(url):
    import limits
    storage = limits.storage.storage_from_string(url)
    window, twice = limits.strategies.MovingWindowRateLimiter(storage), limits.parse("2/hour")
    assert [window.hit(twice, url) for _ in range(3)] == [True, True, False]
    return lambda _: storage.incr("fixed window", 3600)


def with_redis_py(url):
    client = redis.from_url(url)

    def hold(name):
        lock = client.lock("python lock")
        try:
            lock.acquire(token=name)
            HOLDERS.append(name)
            try:
                assert lock.owned()
                return len(HOLDERS)
            finally:
                HOLDERS.remove(name)
        finally:
            release(lock, name)
    return hold


def release(lock, token):
    """The lock does not expire, and an acquisition that has failed may have taken it."""
    while True:
        with contextlib.suppress(redis.RedisError):
            with contextlib.suppress(redis.exceptions.LockNotOwnedError):
                lock.do_release(token)
            return


def repeat(library, client, operation):
    for number in itertools.takewhile(lambda _: not os.path.exists(os.environ["EVENTS"] + ".stop"), itertools.count()):
        try:
            record(library, "ok", client, operation(f"{client}.{number}"))
        except AssertionError:
            record(library, "ok", client, "stolen")
        except Exception as error:
            record(library, "error", client, repr(error))
        time.sleep(0.4 if library == "rq" else 0.05)  # limits the load; RQ forks for each job


if sys.argv[1] == "celery":
    celery_task(URLS[1]).app.worker_main(["worker"])
elif sys.argv[1] == "rq":
    rq.Worker(["default"], connection=redis.from_url(URLS[2])).work()
else:
    for start in (with_celery, with_rq, with_django_redis, with_limits, with_redis_py):
        for place, address in enumerate(URLS):
            arguments = (start.__name__.removeprefix("with_").replace("_", "-"), place, start(address))
            threading.Thread(target=repeat, args=arguments, daemon=True).start()
    threading.Event().wait()
