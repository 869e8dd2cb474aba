<?php

declare(strict_types=1);

namespace Quell;

/** @internal One request of a call, and what is known about its connection. */
final class Transfer
{
    public readonly \CurlHandle $curl;
    public readonly \CurlShareHandle $pool;
    /** When to try the next address too, unless this transfer has connected. */
    public float $redialsAt = INF;
    /** From when its silence justifies a repeat. */
    public float $overdueAt = 0;
    /** True after `unknown` or 503. */
    public bool $isUndecided = false;
    /** True once it has been repeated, or if a new connection cannot improve on it. */
    public bool $isSpent = false;
    /** @var list<string>|null */
    private ?array $addresses = null;

    /**
     * @param bool $isRenewal Whether it gets a new connection.
     * @param bool $isRepeat Whether the call has already asked this URL.
     * @param list<string> $order The addresses to try; empty for the resolver's.
     * @param list<Transfer> $rivals Earlier transfers of the same attempt, to other addresses.
     */
    public function __construct(
        public readonly Endpoint $node,
        public readonly bool $isRenewal = false,
        public readonly bool $isRepeat = false,
        public readonly array $order = [],
        public readonly array $rivals = [],
    ) {
        $this->curl = curl_init();
        $this->pool = $isRenewal ? Endpoint::newPool() : $node->pool();
    }

    public function status(): int
    {
        return curl_getinfo($this->curl, CURLINFO_RESPONSE_CODE);
    }

    public function wasReused(): bool
    {
        return $this->hasSent() && curl_getinfo($this->curl, CURLINFO_NUM_CONNECTS) === 0;
    }

    /** curl repeats a request whose reused connection was closed, unless it cannot rewind it. */
    public function wasClosed(): bool
    {
        return curl_errno($this->curl) === 65; // CURLE_SEND_FAIL_REWIND, which PHP does not define
    }

    public function isResolving(): bool
    {
        return !$this->hasSent() && curl_getinfo($this->curl, CURLINFO_NAMELOOKUP_TIME_T) === 0;
    }

    /** @param list<Transfer> $transfers */
    public static function firstThatHasSent(array $transfers): ?self
    {
        return current(array_filter($transfers, fn ($one) => $one->hasSent())) ?: null;
    }

    /**
     * The name's addresses, with the one that this transfer has tried at the end.
     *
     * @return list<string> Empty unless curl has resolved the name for this transfer.
     */
    public function nextOrder(): array
    {
        if ($this->wasReused() || curl_getinfo($this->curl, CURLINFO_NAMELOOKUP_TIME_T) === 0) {
            return [];
        }
        $all = $this->addresses ??= $this->order ?: $this->node->addresses();
        $tried = array_search(curl_getinfo($this->curl, CURLINFO_PRIMARY_IP), $all, true) ?: 0;
        return [...array_slice($all, $tried + 1), ...array_slice($all, 0, $tried + 1)];
    }

    public function hasSent(): bool
    {
        return curl_getinfo($this->curl, CURLINFO_REQUEST_SIZE) > 0;
    }
}
