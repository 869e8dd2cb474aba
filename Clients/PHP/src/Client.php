<?php

declare(strict_types=1);

namespace Quell;

/** A client for one Quell cluster. */
final class Client
{
    /** The most addresses that all routes accept in one request. */
    private const BATCH = 500;
    /** Several times the longest valid address. */
    private const LONGEST_BYTES = 1000;
    /** Text that may name a second recipient does not match, and the node reports it as invalid. */
    private const NAME_AND_ADDRESS = '/^(?:"[^"]*"\s*|[^"<>@]*)<([^<>]*)>$/D';

    private ?Nodes $sharedNodes = null;

    /**
     * @param string|list<string>|Nodes|null $nodes
     * @param array<int, mixed> $curlOptions Such as CURLOPT_CAINFO.
     */
    public function __construct(
        private readonly string|array|Nodes|null $nodes = null,
        #[\SensitiveParameter] private readonly ?string $key = null,
        private readonly float $deadline = 5,
        private readonly float $freshFor = 60,
        private readonly array $curlOptions = [],
    ) {
    }

    /**
     * Addresses that no node could decide are in `toRetry`.
     *
     * @param list<string> $addresses
     * @param array<string, string>|null $attributes
     * @param bool $failsOpen Tries new connections before it reports an outage.
     * @throws Refused
     */
    public function check(
        array $addresses,
        string $stream,
        ?string $topic = null,
        ?string $tag = null,
        ?string $uncountedTag = null,
        ?string $message = null,
        ?array $attributes = null,
        ?float $deadline = null,
        bool $failsOpen = false,
    ): Answers {
        $question = compact('stream', 'topic', 'tag', 'message', 'attributes');
        $question['uncounted_tag'] = $uncountedTag;
        return $this->decide('/v1/check', $addresses, [], $question, $deadline, $failsOpen);
    }

    /**
     * Like check(), and adds the link, headers and return path to each allow.
     *
     * @param list<string> $addresses
     * @param list<string|null> $refs
     * @param array<string, string>|null $attributes
     * @throws Refused
     */
    public function prepare(
        array $addresses,
        string $stream,
        ?string $topic = null,
        ?string $tag = null,
        array $refs = [],
        ?string $message = null,
        ?array $attributes = null,
        ?float $deadline = null,
        bool $failsOpen = false,
    ): Answers {
        if ($refs && count($refs) !== count($addresses)) {
            throw new \InvalidArgumentException('pass one ref for each address');
        }
        $question = compact('stream', 'topic', 'tag', 'message', 'attributes');
        $refs = array_values($refs);
        return $this->decide('/v1/prepare', $addresses, $refs, $question, $deadline, $failsOpen);
    }

    /**
     * Stops mail to an address, and returns the node's response once the write is durable.
     *
     * @return array{id: string, durability: string, until?: string|null, note?: string}
     * @throws Refused|Unavailable
     */
    public function suppress(
        string $address,
        string $stream,
        ?string $topic = null,
        ?string $reason = null,
        ?\DateTimeInterface $until = null,
        ?string $ref = null,
        ?string $idempotencyKey = null,
    ): array {
        $body = compact('stream', 'topic', 'reason', 'ref')
            + ['address' => self::bare($address), 'until' => $until?->format(DATE_RFC3339)];
        $read = fn (array $stored): array => isset($stored['id'], $stored['durability'])
            ? $stored : throw new Unavailable('the response does not confirm the write');
        $id = $idempotencyKey ?? bin2hex(random_bytes(16));
        return $this->nodes()->post('/v1/suppressions', $body, $this->deadline, $read, $id);
    }

    /**
     * Which topics of a stream the recipient gets, and the `version` that setPreferences() needs.
     *
     * @return array{version: string, allowed: bool, topics: array<string, array<string, mixed>>}
     * @throws Refused|Unavailable
     */
    public function preferences(string $address, string $stream): array
    {
        $fields = ['address' => self::bare($address), 'stream' => $stream];
        $query = http_build_query($fields, '', '&', PHP_QUERY_RFC3986);
        return $this->requestPreferences('GET', "/v1/preferences?$query", []);
    }

    /**
     * Turns topics on or off, and returns the new state, in which a topic may still be stopped.
     *
     * @param array<string, bool> $topics
     * @param array<string, mixed>|null $evidence Needed to turn a topic on, and so is $version.
     * @param list<string>|null $lift Further reasons to remove, such as `complaint`.
     * @return array{version: string, allowed: bool, topics: array<string, array<string, mixed>>}
     * @throws Conflict|Refused|Unavailable
     */
    public function setPreferences(
        string $address,
        string $stream,
        array $topics,
        ?string $version = null,
        ?array $evidence = null,
        ?array $lift = null,
        ?string $ref = null,
    ): array {
        $body = compact('stream', 'version', 'evidence', 'lift', 'ref')
            + ['address' => self::bare($address), 'topics' => (object) $topics];
        return $this->requestPreferences('PUT', '/v1/preferences', $body);
    }

    /**
     * @internal Has Quell count what enforcement would do.
     * @param list<string> $addresses
     * @param array<string, mixed> $fields
     */
    public function observe(array $addresses, array $fields, float $deadline): void
    {
        $read = fn (array $response): mixed
            => $response['outcomes'] ?? throw new Unavailable('the response has no outcomes');
        foreach (array_chunk(array_map(self::bare(...), $addresses), self::BATCH) as $part) {
            $this->nodes()->post('/v1/observe', $fields + ['addresses' => $part], $deadline, $read);
        }
    }

    /** @internal */
    public function isStalled(): bool
    {
        return $this->nodes()->isStalled();
    }

    /** Created on first use, so that a missing variable cannot stop mail in observe mode. */
    private function nodes(): Nodes
    {
        $variable = fn (string $name): string => (string) ($_ENV[$name] ?? getenv($name));
        return $this->sharedNodes ??= $this->nodes instanceof Nodes ? $this->nodes : new HttpNodes(
            implode(' ', (array) ($this->nodes ?? $variable('QUELL_NODES'))),
            trim($this->key ?? $variable('QUELL_KEY')),
            $this->curlOptions,
        );
    }

    /**
     * @param array<string, mixed> $body
     * @return array<string, mixed> The response, with its topics by name.
     */
    private function requestPreferences(string $method, string $path, array $body): array
    {
        $read = fn (array $state): array
            => isset($state['version']) && is_array($state['topics'] ?? null)
                ? ['topics' => array_column($state['topics'], null, 'name')] + $state
                : throw new Unavailable('the response has no preferences');
        return $this->nodes()->post($path, $body, $this->deadline, $read, method: $method);
    }

    /** An empty address replaces text that would fail the whole request, and is invalid too. */
    private static function bare(string $address): string
    {
        $fits = strlen($address) <= self::LONGEST_BYTES && preg_match('//u', $address);
        return $fits ? preg_replace(self::NAME_AND_ADDRESS, '$1', trim($address)) : '';
    }

    private function decide(
        string $path,
        array $addresses,
        array $refs,
        array $body,
        ?float $deadline,
        bool $failsOpen,
    ): Answers {
        $deadline ??= $this->deadline;
        $body['topic'] ??= '*';
        $body['attributes'] = $body['attributes'] ?: null;
        // With an ID, a frequency cap counts the message once even if two nodes get the request.
        $body['message'] ??= bin2hex(random_bytes(16));
        $batches = [];
        foreach (array_chunk($addresses, self::BATCH) as $number => $given) {
            $ids = array_slice($refs, $number * self::BATCH, self::BATCH);
            $body['refs'] = array_filter($ids, fn ($id) => $id !== null) ? $ids : null;
            $body['addresses'] = array_map(self::bare(...), $given);
            $batches[] = $this->decideBatch($path, $given, $body, $deadline, $failsOpen);
        }
        return new Answers(array_merge(...$batches));
    }

    /** A node that is cut off still denies, so its decisions are kept while the next is tried. */
    private function decideBatch(
        string $path,
        array $given,
        array $body,
        float $deadline,
        bool $failsOpen,
    ): array {
        $fresh = [microtime(true), microtime(true) + $this->freshFor];
        [$decided, $class] = [[], null];
        $read = function (array $response) use ($path, $given, $body, $fresh, &$decided, &$class) {
            $found = self::read($response, $given, $body['addresses'], $fresh);
            if ($path === '/v1/prepare' && array_filter($found, fn ($one) => $one->lacksLink())) {
                throw new Unavailable('a link is missing');
            }
            $class = $found[0]->streamClass;
            $decided += array_filter($found, fn ($one) => !$one->isUnknown());
            if (count($decided) < count($given)) {
                throw new Unavailable('the node is not up to date');
            }
        };
        try {
            $this->nodes()->post($path, $body, $deadline, $read, failsOpen: $failsOpen);
        } catch (Unavailable $error) {
            $isRejected = $error->getCode() === Unavailable::REJECTED;
            $result = ['reason' => $error->getMessage(), 'rejected' => $isRejected];
            $decided += array_map(fn ($one) => new Answer($one, $result, $fresh, $class), $given);
        }
        ksort($decided);
        return $decided;
    }

    private static function read(array $response, array $given, array $asked, array $fresh): array
    {
        $results = $response['results'] ?? null;
        if (!is_array($results) || array_column($results, 'address') !== $asked) {
            throw new Unavailable('the response is for other addresses');
        }
        $answer = fn ($address, $one)
            => new Answer($address, $one, $fresh, $response['class'] ?? null);
        try {
            return array_map($answer, $given, $results);
        } catch (\TypeError | \Exception) {
            throw new Unavailable('the response is malformed');
        }
    }
}
