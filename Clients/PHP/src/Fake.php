<?php

declare(strict_types=1);

namespace Quell;

/** A test double that replaces the nodes and keeps suppressions in memory. */
final class Fake implements Nodes
{
    /** In order of precedence. */
    private const REASONS = [
        'legal', 'erasure', 'complaint', 'unsubscribe', 'hard_bounce', 'manual', 'import',
        'soft_bounce', 'pause',
    ];
    private const TENANT_WIDE = ['legal', 'erasure', 'complaint'];
    private const STOP_TRANSACTIONAL = ['legal', 'erasure', 'hard_bounce', 'manual'];
    /** The reasons that turning a topic on removes. */
    private const OPT_OUTS = ['unsubscribe', 'import', 'pause'];
    private const ADDRESS = '/^[^\s@<>,]+@[^\s@<>,]+$/D';

    public bool $isDown = false;
    /**
     * By address: the stream, topic and reason, and each STREAM/TOPIC that was turned on since.
     *
     * @var array<string, list<array{string, string, string, list<string>}>>
     */
    private array $records = [];
    /** @var array<string, array{string, string, string}> */
    private array $links = [];

    /**
     * @param array<string, list<string>> $streams
     * @param list<string> $transactional
     */
    public function __construct(
        private array $streams = ['marketing' => ['news', 'offers']],
        private readonly array $transactional = ['transactional'],
    ) {
        $this->streams += array_fill_keys(['*', ...$transactional], []);
    }

    public function client(): Client
    {
        return new Client($this);
    }

    /** Unsubscribes with a link, or with the value of List-Unsubscribe. */
    public function click(string $link): void
    {
        $this->store(...$this->links[trim($link, '<>')] ?? throw new Refused('unknown link'));
    }

    public function isStalled(): bool
    {
        return false;
    }

    public function post(
        string $path,
        array $body,
        float $seconds,
        \Closure $read,
        string $id = '',
        string $method = 'POST',
        bool $failsOpen = false,
    ): mixed {
        if ($this->isDown) {
            throw new Unavailable('the fake is down');
        }
        if ($path === '/v1/observe') {
            return $read(['outcomes' => []]);
        }
        if (str_starts_with($path, '/v1/preferences')) {
            parse_str((string) parse_url($path, PHP_URL_QUERY), $query);
            return $read($body ? $this->setPreferences($body) : $this->preferences(...$query));
        }
        $stream = $body['stream'];
        $topic = $stream === '*' ? '*' : $body['topic'] ?? '*';
        $this->requireTopic($stream, $topic);
        if ($path === '/v1/suppressions') {
            $this->store($body['address'], $stream, $topic, $body['reason']);
            return $read(['id' => $id, 'durability' => 'quorum']);
        }
        $results = [];
        foreach ($body['addresses'] as $address) {
            $reason = $this->reasonFor($address, $stream, $topic);
            $link = $reason || $path === '/v1/check' ? [] : $this->link($address, $stream, $topic);
            $decision = $reason ? 'deny' : 'allow';
            $results[] = compact('address', 'decision', 'reason') + $link;
        }
        $class = $this->isTransactional($stream) ? 'transactional' : 'marketing';
        return $read(compact('results', 'class'));
    }

    private function requireTopic(string $stream, string $topic): void
    {
        $topics = $this->streams[$stream] ?? null;
        if ($topics === null || !in_array($topic, ['*', ...$topics], true)) {
            throw new Refused('status 404 Unknown stream or topic; pass it to Quell\Fake.');
        }
    }

    /** @return array<string, mixed> */
    private function preferences(string $address, string $stream): array
    {
        $this->requireTopic($stream, '*');
        if ($stream === '*' || !preg_match(self::ADDRESS, $address)) {
            throw new Refused('status 400 Preferences belong to one stream and a valid address.');
        }
        $state = function (string $topic) use ($address, $stream): array {
            $reasons = $this->reasonsFor($address, $stream, $topic);
            return ['allowed' => !$reasons, 'stopped_by' => $reasons];
        };
        $topic = fn (string $name): array
            => ['name' => $name, 'title' => $name, 'description' => null, 'hidden' => false]
                + $state($name);
        $person = strtolower($address);
        return $state('*') + [
            'version' => "$person $stream " . count($this->records[$person] ?? []),
            'stream' => $stream,
            'topics' => array_map($topic, array_diff($this->streams[$stream], ['*'])),
        ];
    }

    /**
     * @param array<string, mixed> $body
     * @return array<string, mixed>
     */
    private function setPreferences(array $body): array
    {
        [$person, $stream] = [strtolower($body['address']), $body['stream']];
        $this->preferences($person, $stream);
        $topics = (array) $body['topics'];
        array_map(fn ($topic) => $this->requireTopic($stream, "$topic"), array_keys($topics));
        [$on, $off] = [array_keys($topics, true, true), array_keys($topics, false, true)];
        $version = explode("$person $stream ", $body['version'] ?? '');
        $lacksConsent = $on && !(isset($version[1]) && $body['evidence']);
        if ($lacksConsent || count($on) + count($off) < count($topics)) {
            throw new Refused('status 400 A topic takes false, or true with evidence and version.');
        }
        $reasons = ['erasure', ...self::OPT_OUTS, ...$body['lift'] ?? []];
        [$records, $isConflict] = [$this->records[$person] ?? [], false];
        foreach ($on as $topic) {
            $stopping = $this->stopping($person, $stream, "$topic");
            foreach (array_intersect($stopping, $reasons) as $index => $reason) {
                $isConflict = $isConflict || $reason === 'erasure' || $index >= (int) $version[1];
                $records[$index][3][] = "$stream/$topic";
            }
        }
        $this->records[$person] = $isConflict ? $this->records[$person] : $records;
        array_map(fn ($topic) => $this->store($person, $stream, "$topic"), $off);
        return $isConflict
            ? throw new Conflict('status 409 The recipient has opted out since, or was erased.')
            : $this->preferences($person, $stream);
    }

    private function isTransactional(string $stream): bool
    {
        return in_array($stream, $this->transactional, true);
    }

    private function store(string $to, string $stream, string $topic, ?string $reason = null): void
    {
        $reason ??= $this->isTransactional($stream) ? 'manual' : 'unsubscribe';
        if (!in_array($reason, self::REASONS, true) || !preg_match(self::ADDRESS, $to)) {
            throw new Refused('status 400 Invalid reason or address.');
        }
        $scope = in_array($reason, self::TENANT_WIDE, true) ? ['*', '*'] : [$stream, $topic];
        $this->records[strtolower($to)][] = [...$scope, $reason, []];
    }

    private function reasonFor(string $address, string $stream, string $topic): ?string
    {
        return preg_match(self::ADDRESS, $address)
            ? $this->reasonsFor($address, $stream, $topic)[0] ?? null : 'invalid';
    }

    /** @return list<string> */
    private function reasonsFor(string $address, string $stream, string $topic): array
    {
        $found = $this->stopping($address, $stream, $topic);
        return array_values(array_intersect(self::REASONS, $found));
    }

    /** @return array<int, string> The reason of each record that stops this mail, by its index. */
    private function stopping(string $address, string $stream, string $topic): array
    {
        $overlap = fn (string $a, string $b): bool => $a === $b || $a === '*' || $b === '*';
        $found = array_filter(
            $this->records[strtolower($address)] ?? [],
            fn ($one) => $overlap($one[0], $stream) && $overlap($one[1], $topic)
                && !array_intersect($one[3], ["$stream/*", "$stream/$topic", "$stream/$one[1]"]),
        );
        $reasons = $this->isTransactional($stream) ? self::STOP_TRANSACTIONAL : self::REASONS;
        return array_intersect(array_map(fn ($one) => $one[2], $found), $reasons);
    }

    private function link(string $address, string $stream, string $topic): array
    {
        $url = 'https://quell.invalid/u/' . count($this->links);
        $this->links[$url] = [$address, $stream, $topic];
        return ['url' => $url, 'headers' => [
            'List-Unsubscribe' => "<$url>", 'List-Unsubscribe-Post' => 'List-Unsubscribe=One-Click',
        ]];
    }
}
