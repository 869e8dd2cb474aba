<?php

// Checks addresses in PHP. ../client_costs.py describes the input and output.

declare(strict_types=1);

spl_autoload_register(function (string $class): void {
    require __DIR__ . '/../../../Clients/PHP/src' . strtr(substr($class, 5), '\\', '/') . '.php';
});

$quell = new Quell\Client();
$curl = curl_init();
$headers = ['Authorization: Bearer ' . getenv('QUELL_KEY'), 'Content-Type: application/json'];
curl_setopt_array($curl, [
    CURLOPT_HTTPHEADER => $headers, CURLOPT_RETURNTRANSFER => true, CURLOPT_PROXY => '',
]);
$allowed = function (?string $route, array $addresses) use ($quell, $curl): int {
    if ($route === null) {
        return count($quell->check($addresses, 'marketing', 'news')->toSend);
    }
    $body = json_encode(['stream' => 'marketing', 'topic' => 'news', 'addresses' => $addresses]);
    curl_setopt($curl, CURLOPT_URL, getenv('QUELL_NODES') . $route);
    curl_setopt($curl, CURLOPT_POSTFIELDS, $body);
    $results = json_decode(curl_exec($curl), true)['results'];
    return count(array_keys(array_column($results, 'decision'), 'allow'));
};
$cpuSeconds = function (): float {
    $used = getrusage();
    return $used['ru_utime.tv_sec'] + $used['ru_stime.tv_sec']
        + ($used['ru_utime.tv_usec'] + $used['ru_stime.tv_usec']) / 1e6;
};

while ($line = fgets(STDIN)) {
    [$route, $lists] = json_decode($line);
    $before = $cpuSeconds();
    $count = array_sum(array_map(fn (array $list): int => $allowed($route, $list), $lists));
    echo json_encode([$cpuSeconds() - $before, $count]), "\n";
}
