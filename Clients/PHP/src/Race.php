<?php

declare(strict_types=1);

namespace Quell;

/**
 * @internal The requests of one call. The next node is called when one fails or is slow. When no
 * node is left, the request may be repeated on a new connection, because one bad connection is no
 * outage. Nothing here outlives the call, so an interrupted call cannot answer a later one.
 */
final class Race
{
    /** New connections of one call, after each node has had its attempt. */
    private const REPEATS = 3;
    /** How long to wait for one address of a name before also trying the next (RFC 8305). */
    private const DIAL_SECONDS = 0.25;
    /** How long an outage is remembered after the last call that failed. */
    private const OUTAGE_SECONDS = 5;
    /** A call that runs this long after its deadline was held up by the program, not the nodes. */
    private const LATE_SECONDS = 0.05;

    private readonly \CurlMultiHandle $multi;
    private readonly int $process;
    /** @var list<Transfer> */
    private array $started = [];
    /** @var array<int, Transfer> By the ID of the curl handle. */
    private array $running = [];
    private float $nextStart = 0;
    private float $deadline;
    private bool $wasHeldUp = false;

    /**
     * @param list<Endpoint> $waiting
     * @param \Closure(Transfer): void $configure
     * @param bool $isRepeatable Whether a node may carry out the request twice.
     * @param bool $failsOpen Whether mail is sent unchecked if the call gets no decision.
     */
    public function __construct(
        private array $waiting,
        private readonly \Closure $configure,
        private readonly float $seconds,
        private readonly float $patience,
        private readonly bool $isRepeatable,
        public bool $failsOpen,
    ) {
        $this->multi = curl_multi_init();
        $this->process = getmypid();
        $this->deadline = self::now() + $seconds;
    }

    public static function now(): float
    {
        return hrtime(true) / 1e9;
    }

    /** Waits for the next transfer to end. Null if none is left, or at the deadline. */
    public function next(): ?Transfer
    {
        while (true) {
            $before = self::now();
            // A pause of this process is no outage, so the nodes get their time again, once.
            $isLate = $before > $this->deadline + self::LATE_SECONDS;
            if ($isLate && $this->failsOpen && !$this->wasHeldUp) {
                [$this->deadline, $this->wasHeldUp] = [$before + $this->seconds, true];
            }
            $this->startNext();
            if (!$this->running) {
                return null;
            }
            $status = curl_multi_exec($this->multi, $active);
            if ($status !== CURLM_OK) {
                throw new Unavailable(curl_multi_strerror($status));
            }
            // A signal handler has forked, and the connections are the parent's. That is no outage.
            if (getmypid() !== $this->process) {
                throw new Unavailable('the process forked during a request', Unavailable::REJECTED);
            }
            $this->closeRivals();
            if ($ended = curl_multi_info_read($this->multi)) {
                $this->nextStart = 0;
                return $this->remove($this->running[spl_object_id($ended['handle'])]);
            }
            if ($before >= $this->deadline) {
                return null;
            }
            if (!$this->redial()) {
                $this->wait($before);
            }
        }
    }

    /** Keeps the connection that has brought the result. A node that is cut off still denies. */
    public function succeed(Transfer $winner, bool $hasAllowed): void
    {
        $winner->node->adopt($winner->pool, $this->process);
        $winner->node->needsRenewal = false;
        if ($hasAllowed || $winner->isRepeat) {
            $winner->node->downUntil = 0;
        }
    }

    public function fail(): void
    {
        foreach ($this->started as $one) {
            if ($one->isRepeat || self::now() < $one->node->downUntil) {
                $one->node->downUntil = self::now() + self::OUTAGE_SECONDS;
            }
            if ($one->isRenewal) {
                $one->node->postponeRenewal();
            }
        }
    }

    /** @return list<Transfer> Those that were still running. */
    public function stop(): array
    {
        return array_map($this->remove(...), array_values($this->running));
    }

    private function startNext(): void
    {
        if ($this->waiting) {
            if (self::now() >= $this->nextStart) {
                $node = array_shift($this->waiting);
                // A call that fails open begins on the old connection, which may still deny.
                $renews = !$this->failsOpen && $node->needsRenewal && $node->takeRenewal();
                $this->start(new Transfer($node, $renews));
                $this->nextStart = self::now() + $this->patience;
            }
            return;
        }
        $now = self::now();
        $repeats = count(array_filter($this->started, fn ($one) => $one->isRepeat));
        if ($repeats === self::REPEATS || $now < $this->overdueAt() || $now >= $this->deadline) {
            return;
        }
        foreach ($this->started as $one) {
            if ($this->deservesRepeat($one)) {
                $one->isSpent = true;
                $this->start(new Transfer($one->node, true, true, $one->nextOrder()));
                return;
            }
        }
    }

    private function deservesRepeat(Transfer $one): bool
    {
        if ($one->isSpent) {
            return false;
        }
        if ($one->wasClosed()) {
            return true;
        }
        if ($one->wasReused() && isset($this->running[spl_object_id($one->curl)])) {
            return $this->isRepeatable;
        }
        if (!$this->failsOpen) {
            return false;
        }
        // Repeats must not pile up on a node that is slow or accepts no connection.
        // The silence of a reused connection says nothing about the node.
        $new = array_filter($this->started, fn ($other) => $other->node === $one->node
            && !$other->wasReused()
            && (isset($this->running[spl_object_id($other->curl)]) || !$other->hasSent()));
        return ($one->isUndecided || count($new) < 2 || count($new) < count($one->nextOrder()))
            && (self::now() >= $one->node->downUntil || $one->node->takeRenewal());
    }

    private function start(Transfer $transfer): void
    {
        ($this->configure)($transfer);
        $now = self::now();
        $left = $this->deadline - $now;
        $transfer->overdueAt = $now + $left / ($this->failsOpen ? 3 : 2);
        $transfer->redialsAt = $now + min(self::DIAL_SECONDS, $left / 4);
        $this->started[] = $this->running[spl_object_id($transfer->curl)] = $transfer;
        curl_multi_add_handle($this->multi, $transfer->curl);
    }

    /**
     * Tries the next address beside a transfer that is still connecting, which may only be slow.
     * Alone, curl would spend half of its timeout on each address.
     */
    private function redial(): bool
    {
        foreach ($this->running as $one) {
            if (self::now() < $one->redialsAt) {
                continue;
            }
            $one->redialsAt = $one->isResolving() ? self::now() + self::DIAL_SECONDS : INF;
            $order = $one->hasSent() ? [] : $one->nextOrder();
            $rivals = [...$one->rivals, $one];
            if (count($order) > count($rivals)) {
                array_splice($this->started, array_search($one, $this->started, true), 1);
                $this->start(new Transfer($one->node, true, $one->isRepeat, $order, $rivals));
                return true;
            }
        }
        return false;
    }

    /** Once one rival has sent the request, closes the others, so that no second node gets it. */
    private function closeRivals(): void
    {
        foreach ($this->started as $index => $last) {
            $all = [...$last->rivals, $last];
            if (!$last->rivals || !$winner = Transfer::firstThatHasSent($all)) {
                continue;
            }
            $this->started[$index] = $winner;
            foreach ($all as $one) {
                if ($one !== $winner && isset($this->running[spl_object_id($one->curl)])) {
                    $this->remove($one);
                }
            }
        }
    }

    /** Waits for the first event that was not due at $before, or until a transfer progresses. */
    private function wait(float $before): void
    {
        $times = [
            $this->deadline,
            $this->waiting ? max($this->nextStart, self::now()) : $this->overdueAt(),
            ...array_column($this->running, 'redialsAt'),
        ];
        $times = [$before + $this->patience, ...array_filter($times, fn ($one) => $one > $before)];
        curl_multi_select($this->multi, max(0.001, min($times) - self::now()));
    }

    private function overdueAt(): float
    {
        return max([0, ...array_column($this->running, 'overdueAt')]);
    }

    private function remove(Transfer $transfer): Transfer
    {
        curl_multi_remove_handle($this->multi, $transfer->curl);
        unset($this->running[spl_object_id($transfer->curl)]);
        return $transfer;
    }
}
