<?php

declare(strict_types=1);

namespace Quell;

/** @internal Where the client sends its requests: a cluster, or the test double. */
interface Nodes
{
    /**
     * Returns what $read makes of a response. If it throws Unavailable, the next node is tried.
     *
     * @param array<string, mixed> $body
     * @param \Closure(array<mixed>): mixed $read
     * @param string $id The idempotency key, if any.
     * @param bool $failsOpen Whether mail is sent unchecked if the call fails.
     */
    public function post(
        string $path,
        array $body,
        float $seconds,
        \Closure $read,
        string $id = '',
        string $method = 'POST',
        bool $failsOpen = false,
    ): mixed;

    /** True for a few seconds after a request has timed out. */
    public function isStalled(): bool;
}
