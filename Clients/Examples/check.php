<?php
// Reads addresses from standard input, and prints send, drop, later or unknown for each.
// Docs/sending/clients.md explains how to use `decide` in your own program.

function race(array $question): array
{
    static $nodes, $calls;  // Reusing $calls keeps connections open.
    $waiting = $nodes ??= explode(' ', getenv('QUELL_NODES'));
    $calls ??= curl_multi_init();
    $body = json_encode($question, JSON_THROW_ON_ERROR);
    [$found, $asked, $due, $deadline] = [array_fill(0, count($question['addresses']), 'unknown'), [], 0, hrtime(true) + 5e9];
    while (in_array('unknown', $found, true) && ($waiting || $asked) && hrtime(true) < $deadline) {
        if ($waiting && hrtime(true) >= $due) {
            [$node, $due] = [array_shift($waiting), hrtime(true) + 250e6];
            curl_setopt_array($asked[$node] = curl_init("$node/v1/check"), [
                CURLOPT_POSTFIELDS => $body, CURLOPT_RETURNTRANSFER => true,
                CURLOPT_HTTPHEADER => ['Authorization: Bearer ' . getenv('QUELL_KEY'), 'Content-Type: application/json']]);
            curl_multi_add_handle($calls, $asked[$node]);
        }
        curl_multi_exec($calls, $running);
        if (!$done = curl_multi_info_read($calls)) { curl_multi_select($calls, 0.02); continue; }
        [$call, $node, $due] = [$done['handle'], array_search($done['handle'], $asked, true), 0];
        $status = $done['result'] === CURLE_OK ? curl_getinfo($call, CURLINFO_RESPONSE_CODE) : 0;
        $results = json_decode(curl_multi_getcontent($call), true)['results'] ?? null;
        curl_multi_remove_handle($calls, $call);
        unset($asked[$node]);
        if ($status !== 200 || !is_array($results) || array_column($results, 'address') !== $question['addresses']
            || array_keys($results) !== array_keys($found)) { error_log("$node: no answer, status $status"); continue; }
        foreach ($results as $i => $one) if ($found[$i] === 'unknown')
            $found[$i] = isset($one['not_before']) ? 'later'
                : match ($one['decision'] ?? null) { 'allow' => 'send', 'deny' => 'drop', default => 'unknown' };
        $nodes = array_unique([$node, ...$nodes]);
    }
    foreach ($asked as $call) curl_multi_remove_handle($calls, $call);
    return $found;
}

function decide(array $people, string $stream, string $topic): array
{
    $lists = ['send' => [], 'drop' => [], 'later' => [], 'unknown' => []];
    foreach (array_chunk($people, 500) as $addresses)
        foreach (race(compact('stream', 'topic', 'addresses')) as $i => $word) $lists[$word][] = $addresses[$i];
    return $lists;
}

while ($line = fgets(STDIN))
    foreach (decide(explode(' ', trim($line)), 'marketing', 'news') as $word => $people)
        foreach ($people as $address) echo "$word $address\n";
