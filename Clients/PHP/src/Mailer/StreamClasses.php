<?php

declare(strict_types=1);

namespace Quell\Mailer;

use Quell\Client;

/** @internal Finds out whether a stream is for marketing, without checking a recipient. */
final class StreamClasses
{
    /** @var array<string, bool> Each stream's last known class. */
    private array $isMarketing = ['marketing' => true];

    public function __construct(
        private readonly Client $client,
        private readonly Settings $settings,
    ) {
    }

    /** False, with a warning, if no node returns the class. */
    public function isMarketing(string $stream): bool
    {
        if (!isset($this->isMarketing[$stream]) && !$this->settings->failsOpen($stream)) {
            // An invalid address spends no frequency cap.
            $answer = $this->client->isStalled() ? null
                : $this->client->prepare([''], $stream, deadline: $this->settings->failOpenAfter)
                    ->all[0];
            if ($answer?->streamClass) {
                $this->isMarketing[$stream] = $answer->streamClass === 'marketing';
            } else {
                $cause = $answer->reason ?? 'the nodes have just timed out';
                $this->settings->warn("cannot tell whether $stream is a marketing stream: $cause");
            }
        }
        return $this->isMarketing[$stream] ?? false;
    }
}
