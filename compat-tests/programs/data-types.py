# Uses time series, every sketch and vector sets through redis-py.
# Arguments: the server's URL, the protocol's number, and "client" or "cluster client".
import struct
import sys

import redis

protocol = int(sys.argv[2])
is_cluster = sys.argv[3] == 'cluster client'
# A raw `vemb` of redis-py fails unless the default of `decode_responses` is spelled out.
client = (redis.RedisCluster if is_cluster else redis.Redis).from_url(
    sys.argv[1], protocol=protocol, decode_responses=False
)


def check(found, *expected):
    """redis-py shapes some replies only for RESP2. The last expectation is then the one for RESP3."""
    due = expected[-1] if protocol == 3 else expected[0]
    assert found == due, '%r instead of %r' % (found, due)


def field(info, attribute, title):
    return getattr(info, attribute) if protocol == 2 else info[title.encode()]


def series():
    ts = client.ts()
    check(ts.create('raw', retention_msecs=60_000, labels={'room': 'hall', 'kind': 'heat'}), True)
    check(ts.create('{raw}means'), True)
    check(ts.createrule('raw', '{raw}means', 'avg', 1000), True)
    check(ts.add('raw', 1000, 20.5), 1000)
    check(ts.madd([('raw', 1500, 21.5), ('raw', 2000, 0.25)]), [1500, 2000])
    check(ts.incrby('other', 5, timestamp=1000, labels={'room': 'attic', 'kind': 'heat'}), 1000)
    check(ts.decrby('other', 2, timestamp=2000), 2000)
    check(ts.get('raw'), (2000, 0.25), [2000, 0.25])
    check(ts.range('{raw}means', '-', '+'), [(1000, 21)], [[1000, 21]])
    check(ts.get('{raw}means', latest=True), (2000, 0.25), [2000, 0.25])
    latest = ts.revrange('raw', 0, 1999, aggregation_type='max', bucket_size_msec=1000)
    check(latest, [(1000, 21.5)], [[1000, 21.5]])
    # The cluster client refuses a command without a key. Any one node answers for all shards.
    queries = redis.Redis.from_url(sys.argv[1], protocol=protocol).ts() if is_cluster else ts
    check(sorted(queries.queryindex(['kind=heat'])), ['other', 'raw'], [b'other', b'raw'])
    check(
        queries.mget(['room=attic'], select_labels=['room']),
        [{'other': [{'room': 'attic'}, 2000, 3]}],
        {b'other': [{b'room': b'attic'}, [2000, 3]]},
    )
    check(
        queries.mrevrange('-', '+', ['room=attic'], count=1),
        [{'other': [{}, [(2000, 3)]]}],
        {b'other': [{}, {b'aggregators': []}, [[2000, 3]]]},
    )
    groups = queries.mrange(2000, '+', ['kind=heat'], groupby='kind', reduce='sum')
    group = groups[0]['kind=heat'] if protocol == 2 else groups[b'kind=heat']
    check(group[-1], [(2000, 3.25)], [[2000, 3.25]])
    check(ts.alter('raw', retention_msecs=0), True)
    check(field(ts.info('raw'), 'total_samples', 'totalSamples'), 3)
    check(field(ts.info('{raw}means'), 'source_key', 'sourceKey'), b'raw')
    check(ts.deleterule('raw', '{raw}means'), True)
    check(ts.pipeline().add('raw', 3000, 1).delete('raw', 0, 1999).execute(), [3000, 2])


def bloom():
    bf = client.bf()
    check(bf.create('bloom', 0.01, 1000), True)
    check(bf.madd('bloom', 'a', 'b', 'a'), [1, 1, 0])
    check(bf.mexists('bloom', 'a', 'z'), [1, 0])
    check(field(bf.info('bloom'), 'insertedNum', 'Number of items inserted'), 2)


def cuckoo():
    cf = client.cf()
    check(cf.create('cuckoo', 1000), True)
    check([cf.add('cuckoo', 'a'), cf.addnx('cuckoo', 'a')], [1, 0])
    check(cf.insert('cuckoo', ['a', 'b']), [1, 1])
    check(cf.insertnx('cuckoo', ['b', 'c']), [0, 1])
    check([cf.count('cuckoo', 'a'), cf.delete('cuckoo', 'b'), cf.exists('cuckoo', 'b')], [2, 1, 0])
    check(field(cf.info('cuckoo'), 'deletedNum', 'Number of items deleted'), 1)
    at, piece = cf.scandump('cuckoo', 0)
    while at != 0:
        cf.loadchunk('cuckoo copy', at, piece)
        at, piece = cf.scandump('cuckoo', at)
    check(cf.mexists('cuckoo copy', 'a', 'b', 'c'), [1, 0, 1])


def count_min():
    cms = client.cms()
    check([cms.initbydim('counts', 2000, 7), cms.initbyprob('{counts}sums', 0.001, 0.01)], [True, True])
    check(cms.incrby('counts', ['a', 'b'], [5, 3]), [5, 3])
    check(cms.merge('{counts}sums', 1, ['counts'], weights=[2]), True)
    check(cms.query('{counts}sums', 'a', 'b', 'z'), [10, 6, 0])
    check(field(cms.info('{counts}sums'), 'count', 'count'), 16)


def top_k():
    topk = client.topk()
    check(topk.reserve('top', 2, 1000, 5, 0.9), True)
    check(topk.add('top', 'a', 'b', 'b'), [None, None, None])
    check(topk.incrby('top', ['c'], [7]), ['a'], [b'a'])
    check(topk.query('top', 'a', 'c'), [0, 1])
    check(topk.list('top', withcount=True), ['c', 7, 'b', 2], [b'c', 7, b'b', 2])
    check(float(field(topk.info('top'), 'decay', 'decay')), 0.9)


def t_digest():
    digest = client.tdigest()
    check(digest.create('times'), True)
    digest.add('times', [4, 1.5, 3, 2])
    digest.merge('{times}all', 1, 'times', compression=200)
    check([digest.min('{times}all'), digest.max('{times}all')], [1.5, 4])
    check(digest.quantile('{times}all', 0, 0.5), [1.5, 3])
    check(digest.cdf('{times}all', 2.5), [0.5])
    check([digest.rank('{times}all', 0, 3), digest.revrank('{times}all', 3)], [[-1, 2], [1]])
    check([digest.byrank('{times}all', 1), digest.byrevrank('{times}all', 1)], [[2], [3]])
    check(digest.trimmed_mean('{times}all', 0.25, 0.75), 2.5)
    digest.reset('{times}all')
    check(field(digest.info('{times}all'), 'compression', 'Compression'), 200)


def vector_set():
    vset = client.vset()
    check(vset.vadd('films', [3, 4], 'drama', attributes={'year': 1950}), 1)
    check(vset.vadd('films', struct.pack('<2f', 4, 3), 'comedy', cas=True), 1)
    check(vset.vadd('films', [-1, 0], 'western'), 1)
    check([vset.vcard('films'), vset.vdim('films')], [3, 2])
    check(vset.vsim('films', [1, 0]), [b'comedy', b'drama', b'western'])
    found = vset.vsim('films', 'drama', with_scores=True, with_attribs=True, count=2, truth=True)
    rows = [(name, round(row['score'], 2), row['attributes']) for name, row in found.items()]
    check(rows, [(b'drama', 1, {'year': 1950}), (b'comedy', 0.98, None)])
    check(vset.vsetattr('films', 'western', {'year': 1970}), 1)
    check(vset.vsim('films', [1, 0], filter='.year > 1960', with_attribs=True), {b'western': {'year': 1970}})
    check([vset.vgetattr('films', 'drama'), vset.vgetattr('films', 'comedy')], [{'year': 1950}, None])
    check([round(number) for number in vset.vemb('films', 'drama')], [3, 4])
    check(vset.vemb('films', 'drama', raw=True)['l2'], 5)
    check(vset.vinfo('films')[b'size'], 3)
    check(b'comedy' in vset.vlinks('films', 'drama')[-1], True)
    check(round(vset.vlinks('films', 'drama', with_scores=True)[-1][b'comedy'], 2), 0.98)
    check(len(vset.vrandmember('films', -5)), 5)
    check([vset.vrem('films', 'drama'), vset.vrem('films', 'drama')], [1, 0])
    check([vset.vadd('short', [1, 2, 3, 4], 'one', reduce_dim=2), vset.vdim('short')], [1, 2])


for use in series, bloom, cuckoo, count_min, top_k, t_digest, vector_set:
    use()
    print(use.__name__)
