# What the Python programs share: program.mjs says how they work.
import os
import sys
import time

import redis

url, flag = sys.argv[1:3]
# A second connection, which sees what the library has really done.
look = redis.Redis.from_url(url)
FEWEST_ROUNDS = 3
MOST_CUTS = 20
RESULT_WAIT_S = 60


def rounds(round_of, lost=(redis.ConnectionError,)):
    done = cuts = 0
    while done < FEWEST_ROUNDS or os.path.exists(flag):
        try:
            round_of(done + cuts)
            done += 1
        except lost:
            cuts += 1
            if cuts > MOST_CUTS:
                raise
        if done == 1:
            print('works', flush=True)
        time.sleep(0.01)
    print('%d rounds' % done + (', errors of lost connections: %d' % cuts if cuts else ''), flush=True)


def until(what, is_so):
    deadline = time.monotonic() + RESULT_WAIT_S
    while not is_so():
        assert time.monotonic() < deadline, 'never came: ' + what
        time.sleep(0.005)
