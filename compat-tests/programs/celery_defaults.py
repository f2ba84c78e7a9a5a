# A Celery application with default settings. As a program it reads requests from its input, one JSON array a line,
# and answers each with a line. See compat-tests/workload/defaults/celery.ts.
import json
import os
import sys

from celery import Celery
from celery.exceptions import Reject

RESULT_WAIT_S = 60

url = os.environ['REDIS_URL']
app = Celery('tasks', broker=url, backend=url)
rejected = set()


@app.task(name='square')
def square(number):
    return number**2


@app.task(name='square_after_requeue', acks_late=True)
def square_after_requeue(number):
    if number not in rejected:
        rejected.add(number)
        raise Reject(requeue=True)
    return number**2


sent = {}


def send(task, number):
    sent[number] = app.tasks[task].delay(number)
    return sent[number].id


REQUESTS = {
    'send': send,
    'wait': lambda number: sent.pop(number).get(timeout=RESULT_WAIT_S),
    'stored': lambda ids: [app.AsyncResult(one).result for one in ids],
}

if __name__ == '__main__':
    for line in sys.stdin:
        name, *arguments = json.loads(line)
        try:
            answer = {'value': REQUESTS[name](*arguments)}
        except Exception as error:
            answer = {'error': repr(error)}
        print(json.dumps(answer), flush=True)
