<?php
// Usage: symfony_lock.php PORT ROUNDS. Increments a counter with GET and SET while holding a lock.
require 'Symfony/Component/Lock/autoload.php';

use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\RedisStore;

$redis = new Redis();
$redis->connect('127.0.0.1', (int) $argv[1]);
$locks = new LockFactory(new RedisStore($redis));

for ($round = 0; $round < (int) $argv[2]; $round++) {
    $lock = $locks->createLock('count-lock', 60);
    $lock->acquireRead(true);
    $lock->release();
    $lock->acquire(true);
    $lock->refresh();
    $redis->set('count', (int) $redis->get('count') + 1);
    $lock->release();
}
