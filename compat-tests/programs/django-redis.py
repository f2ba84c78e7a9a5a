from concurrent.futures import ThreadPoolExecutor

import redis
from django.conf import settings
from program import look, rounds, url

settings.configure(CACHES={'default': {'BACKEND': 'django_redis.cache.RedisCache', 'LOCATION': url + '/0'}})
from django.core.cache import cache  # noqa: E402: it needs the settings
from django_redis.exceptions import ConnectionInterrupted  # noqa: E402

threads = ThreadPoolExecutor(8)


def one(number):
    key = 'visits %d' % number
    cache.set(key, 0, timeout=60)
    numbers = list(threads.map(lambda _: cache.incr(key), range(40)))
    assert sorted(numbers) == list(range(1, 41)), numbers
    assert look.get(':1:' + key) == b'40'
    assert 0 < look.ttl(':1:' + key) <= 60
    cache.set_many({'a': number, 'b': [number]})
    assert cache.get_many(['a', 'b', 'c']) == {'a': number, 'b': [number]}
    with cache.lock('of %d' % number, timeout=30):
        assert look.exists(':1:of %d' % number)
    cache.delete_pattern('visits*')
    assert not look.exists(':1:' + key)


rounds(one, (ConnectionInterrupted, redis.ConnectionError))
