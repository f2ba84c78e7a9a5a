# redis-py and Celery through Sentinels. writer.mjs describes the output.
import itertools
import os
import sys
import time

library, addresses = sys.argv[1:3]


def say(*words):
    os.write(1, (' '.join(map(str, words)) + '\n').encode())


def redis_py():
    from redis.sentinel import Sentinel

    sentinels = [(host, int(port)) for host, port in (one.split(':') for one in addresses.split(','))]
    redis = Sentinel(sentinels, socket_timeout=0.5).master_for('mymaster', socket_timeout=0.5)
    return lambda number: redis.sadd(library, number)


def celery():
    from celery import Celery

    app = Celery('jobs', broker=';'.join('sentinel://' + one for one in addresses.split(',')))
    app.conf.broker_transport_options = {'master_name': 'mymaster'}

    @app.task(name='job')
    def job(number):
        say('done', number)

    if os.fork() == 0:
        app.worker_main(['--quiet', 'worker', '--concurrency', '1'])
        sys.exit(1)
    return job.delay


write = {'redis-py': redis_py, 'celery': celery}[library]()
for number in itertools.count():
    try:
        write(number)
        say('ack', number)
    except Exception as error:
        say('error', repr(error))
    time.sleep(0.05)
