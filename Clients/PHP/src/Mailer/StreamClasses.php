<?php

declare(strict_types=1);

namespace Quell\Mailer;

use Quell\Client;
use Quell\Unavailable;

/** @internal Finds out whether a stream is for marketing, without checking a recipient. */
final class StreamClasses
{
    /** @var array<string, bool> The classes that a node has returned to this process. */
    private array $isMarketing = ['marketing' => true];

    /** @param \Closure|null $cache Returns a PSR-16 cache, which keeps the classes for outages. */
    public function __construct(
        private readonly Client $client,
        private readonly Settings $settings,
        private readonly ?\Closure $cache = null,
    ) {
    }

    /** If no node returns the class, the last known one applies. Null if there is none. */
    public function isMarketing(string $stream): ?bool
    {
        if (isset($this->isMarketing[$stream]) || $this->settings->failsOpen($stream)) {
            return $this->isMarketing[$stream] ?? false;
        }
        try {
            $this->isMarketing[$stream] = $this->lookUp($stream);
        } catch (\Throwable) {
            // The request for the real recipients reports the failure.
            return $this->exchange($stream) ?? ($stream === 'transactional' ? false : null);
        }
        $this->exchange($stream, $this->isMarketing[$stream]);
        return $this->isMarketing[$stream];
    }

    private function lookUp(string $stream): bool
    {
        if ($this->client->isStalled()) {
            throw new Unavailable('the nodes have just timed out');
        }
        // An invalid address spends no frequency cap.
        $answer = $this->client->prepare([''], $stream, deadline: $this->settings->failOpenAfter)
            ->all[0];
        return $answer->streamClass
            ? $answer->streamClass === 'marketing' : throw new Unavailable("$answer->reason");
    }

    /** Returns the class from the cache, and replaces it with $current. */
    private function exchange(string $stream, ?bool $current = null): ?bool
    {
        try {
            $cache = $this->cache?->__invoke();
            $known = $cache?->get("quell.is_marketing.$stream");
            if ($current !== null && $current !== $known) {
                $cache?->set("quell.is_marketing.$stream", $current);
            }
            return $known;
        } catch (\Throwable $error) {
            $this->settings->warn("cannot remember the class of $stream", $error);
            return null;
        }
    }
}
