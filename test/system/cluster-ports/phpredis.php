<?php
// The steps of clients.ts for the Cluster client of phpredis. Each step connects again, as each
// request of a PHP application does.
error_reporting(E_ERROR);
$options = json_decode($argv[1]);

function connect($options) {
    $seeds = array_map(fn($port) => "$options->host:$port", $options->ports);
    $tls = isset($options->ca) ? [["cafile" => $options->ca, "peer_name" => "localhost"]] : [];
    return new RedisCluster(null, $seeds, 20, 20, false, null, ...$tls);
}

function scan($client, $master) {
    [$keys, $cursor] = [[], null];
    do {
        array_push($keys, ...($client->scan($cursor, $master) ?: []));
    } while ($cursor != 0);
    return $keys;
}

while ($line = fgets(STDIN)) {
    try {
        $client = connect($options);
        $atMasters = fn($work) => array_map($work, $client->_masters());
        $sendAll = fn(...$words) => $atMasters(fn($master) => $client->rawCommand($master, ...$words));
        $result = match (trim($line)) {
            "write" => array_map(fn($key) => $client->set($key, 1), $options->keys),
            "count" => array_sum($atMasters($client->dbSize(...))),
            "scan" => array_merge(...$atMasters(fn($master) => scan($client, $master))),
            "load" => $sendAll("FUNCTION", "LOAD", $options->library),
            "unload" => $sendAll("FUNCTION", "DELETE", "shop"),
            "flush" => $atMasters($client->flushAll(...)),
        };
        if (in_array(false, (array) $result, true)) throw new Exception("failed: " . $client->getLastError());
        echo json_encode(["result" => $result]), "\n";
    } catch (Exception $error) {
        echo json_encode(["error" => $error->getMessage()]), "\n";
    }
}
