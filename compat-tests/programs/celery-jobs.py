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
    # A worker that loses one connection drops the others, with a task that is on its way there. With Redis too.
    # The trial has one restart, so that may happen once.
    global has_missed
    try:
        return result.get(timeout=30)
    except TimeoutError:
        assert not has_missed, 'a second task was not done'
        has_missed = True
        raise ConnectionError('a task was lost with a connection')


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
