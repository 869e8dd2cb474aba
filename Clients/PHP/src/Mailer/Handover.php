<?php

declare(strict_types=1);

namespace Quell\Mailer;

use Symfony\Component\Mailer\Envelope;
use Symfony\Component\Mime\Address;

/**
 * @internal Tells a QuellTransport what another one around it knows about a message, so that
 * Laravel's nested mailers check each message once.
 *
 * A transport in between, such as a failover, may clone the message and its envelope. The Address
 * objects stay the same, so they identify the message.
 */
final class Handover
{
    private static ?self $current = null;

    /**
     * @param list<Address> $recipients
     * @param non-empty-list<string>|null $origins Null if the message needs no further check.
     */
    private function __construct(
        private readonly array $recipients,
        public readonly ?array $origins,
        public readonly bool $isObserved,
    ) {
    }

    public static function of(Envelope $envelope): ?self
    {
        return self::$current?->recipients === $envelope->getRecipients() ? self::$current : null;
    }

    /** @param non-empty-list<string>|null $origins */
    public static function during(
        Envelope $envelope,
        ?array $origins,
        bool $isObserved,
        \Closure $send,
    ): mixed {
        $outer = self::$current;
        self::$current = new self($envelope->getRecipients(), $origins, $isObserved);
        try {
            return $send();
        } finally {
            self::$current = $outer;
        }
    }
}
