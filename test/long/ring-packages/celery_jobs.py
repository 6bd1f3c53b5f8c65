"""Usage: celery_jobs.py work PORT | add PORT FIRST END"""
import os
import sys

from celery import Celery, chord

action, port, *bounds = sys.argv[1:]
url = f"redis://127.0.0.1:{port}/1"
app = Celery("jobs", broker=url, backend=url)


@app.task(name="run")
def run(n):
    os.write(1, f"ran {n}\n".encode())
    return n


@app.task(name="total")
def total(numbers):
    return sum(numbers)


if action == "work":
    app.worker_main(["--quiet", "worker", "--concurrency=2", f"--hostname=worker{port}"])
else:
    numbers = range(*map(int, bounds))
    assert chord(run.s(n) for n in numbers)(total.s()).get(timeout=60) == sum(numbers)
