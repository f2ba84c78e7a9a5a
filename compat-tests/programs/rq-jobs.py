import subprocess
import sys
from operator import add

import redis
from program import look, rounds, until, url
from rq import Queue, Retry


def start_worker():
    return subprocess.Popen([sys.executable, '-m', 'rq.cli', 'worker', '--url', url, '--with-scheduler', '--quiet'])


def is_finished(job):
    # RQ's worker quits when it loses its connection anywhere but in its wait for a job. A supervisor starts it again, once here.
    global worker, has_quit
    if worker.poll() is not None:
        assert not has_quit, 'the worker has quit twice'
        worker, has_quit = start_worker(), True
        raise redis.ConnectionError('the worker has quit')
    return job.get_status(refresh=True) == 'finished'


worker, has_quit = start_worker(), False
queue = Queue(connection=redis.Redis.from_url(url))


def one(number):
    first = queue.enqueue(add, number, 1)
    second = queue.enqueue(add, number, 2, depends_on=first, retry=Retry(max=2))
    until('job %s' % second.id, lambda: is_finished(second))
    assert (first.result, second.result) == (number + 1, number + 2)
    assert look.zscore('rq:finished:default', second.id) is not None


try:
    rounds(one)
finally:
    # It ends its scheduler, too.
    worker.terminate()
    worker.wait()
