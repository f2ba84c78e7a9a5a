<?php
// Predis through Sentinels. writer.mjs describes the output.
require 'Predis/Autoloader.php';
Predis\Autoloader::register();

[, $name, $addresses] = $argv;
$sentinels = array_map(fn ($address) => "tcp://$address", explode(',', $addresses));

for ($number = 0; ; $number++) {
    try {
        // As in a web request, the client is new, and reads from a replica until it has written.
        $redis = new Predis\Client($sentinels, ['replication' => 'sentinel', 'service' => 'mymaster']);
        $redis->scard($name);
        $redis->sadd($name, [$number]);
        echo "ack $number\n";
    } catch (Throwable $error) {
        echo "error {$error->getMessage()}\n";
    }
    usleep(50000);
}
