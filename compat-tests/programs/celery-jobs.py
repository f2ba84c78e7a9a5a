import os
import subprocess
import sys

from celery import chord, group
from celery.exceptions import TimeoutError
from celery_tasks import add, app, total
from kombu.exceptions import OperationalError
from program import look, rounds, url
from redis import ConnectionError

arguments = ['-m', 'celery', '--quiet', '-A', 'celery_tasks', 'worker', '--concurrency', '2', '--loglevel', 'ERROR']
worker = subprocess.Popen([sys.executable, *arguments], env={**os.environ, 'REDIS_URL': url})
has_missed = False


def outcome(result):
    # After a lost connection Celery reads the results first and subscribes then, so it misses one that comes in between.
    # That may happen once here, and the result has to be stored all the same.
    global has_missed
    try:
        return result.get(timeout=30)
    except TimeoutError:
        stored = [look.exists('celery-task-meta-' + one.id) for one in getattr(result, 'results', [result])]
        assert all(stored) and not has_missed, stored
        has_missed = True
        raise ConnectionError('a result was stored, and its message missed')


def one(number):
    result = add.delay(number, 1)
    assert outcome(result) == number + 1
    assert b'SUCCESS' in look.get('celery-task-meta-' + result.id)
    assert outcome(group(add.s(number, i) for i in range(3))()) == [number, number + 1, number + 2]
    assert outcome(chord(add.s(i, i) for i in range(3))(total.s())) == 6
    assert outcome(add.apply_async((number, 5), countdown=0.1)) == number + 5


try:
    app.set_current()
    rounds(one, (ConnectionError, OperationalError))
finally:
    worker.terminate()
    worker.wait()
