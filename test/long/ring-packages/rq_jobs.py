"""Usage: rq_jobs.py work PORT | add PORT FIRST END"""
import os
import sys
import time

import redis
from rq import Queue, Worker

action, port, *bounds = sys.argv[1:]
url = f"redis://127.0.0.1:{port}/2"
connection = redis.Redis.from_url(url)
queue = Queue(connection=connection)

if action == "work":
    Worker([queue], connection=connection).work(logging_level="WARNING")
else:
    lines = [f"ran {n}\n".encode() for n in range(*map(int, bounds))]
    jobs = [queue.enqueue(os.write, 1, line) for line in lines]
    for job, line in zip(jobs, lines):
        while not job.is_finished:
            assert not job.is_failed
            time.sleep(0.05)
        assert job.return_value() == len(line)
