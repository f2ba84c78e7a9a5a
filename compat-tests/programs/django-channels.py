import asyncio

from channels_redis.core import RedisChannelLayer
from program import RESULT_WAIT_S, rounds, url


async def talk(number):
    # As in three processes: each has a key of its own, and one script sends to all members of a group.
    layers = [RedisChannelLayer(hosts=[url]) for _ in range(3)]
    group = 'room-%d' % number
    channels = [await layer.new_channel() for layer in layers]
    for layer, channel in zip(layers, channels):
        await layer.group_add(group, channel)
    news, answer = {'type': 'news', 'number': number}, {'type': 'answer'}
    heard = asyncio.gather(*(layer.receive(channel) for layer, channel in zip(layers, channels)))
    await layers[0].group_send(group, news)
    assert await heard == [news] * 3
    await layers[1].group_discard(group, channels[1])
    await layers[2].group_send(group, news)
    await layers[0].send(channels[1], answer)
    assert await layers[1].receive(channels[1]) == answer
    assert await layers[0].receive(channels[0]) == news
    for layer in layers:
        await layer.close_pools()


rounds(lambda number: asyncio.run(asyncio.wait_for(talk(number), RESULT_WAIT_S)))
