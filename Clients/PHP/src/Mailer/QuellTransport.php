<?php

declare(strict_types=1);

namespace Quell\Mailer;

use Quell\Client;
use Quell\Unavailable;
use Symfony\Component\EventDispatcher\EventDispatcherInterface;
use Symfony\Component\Mailer\Envelope;
use Symfony\Component\Mailer\Event\MessageEvent;
use Symfony\Component\Mailer\SentMessage;
use Symfony\Component\Mailer\Transport\TransportInterface;
use Symfony\Component\Mime\RawMessage;

/** Checks each message just before the application's own transport gets it. */
final class QuellTransport implements TransportInterface
{
    private readonly WrappedTransport $wrapped;
    /** @var \WeakMap<RawMessage, Attempt> */
    private readonly \WeakMap $attempts;
    private readonly StreamClasses $classes;

    /**
     * @param EventDispatcherInterface|null $dispatcher The one that $transport uses, if any.
     * @param \WeakMap<RawMessage, class-string>|null $builders The class that built each message.
     *     Only Laravel passes it.
     * @param \Closure|null $cache Returns the cache for StreamClasses.
     */
    public function __construct(
        TransportInterface $transport,
        ?EventDispatcherInterface $dispatcher,
        private readonly Settings $settings,
        private readonly Client $client = new Client(),
        private readonly ?\WeakMap $builders = null,
        private readonly Coverage $coverage = Coverage::Own,
        ?\Closure $cache = null,
    ) {
        $this->wrapped = new WrappedTransport($transport, $dispatcher);
        $this->attempts = new \WeakMap();
        $this->classes = new StreamClasses($client, $settings, $cache);
    }

    /** Returns the first copy, or null if there was none to send. */
    public function send(RawMessage $message, ?Envelope $envelope = null): ?SentMessage
    {
        $origins = Plan::originsOf($message, $this->builders[$message] ?? null);
        $isObserved = false;
        if ($this->builders !== null) {
            $envelope ??= Envelope::create($message);
            $outer = Handover::of($envelope);
            $origins = $outer ? $outer->origins : $origins;
            $isObserved = $outer->isObserved ?? false;
        }
        // A mailer that observes must not turn off one inside it that was set up to enforce.
        $isCovered = $isObserved
            && ($this->coverage !== Coverage::Own || $this->settings->mode === 'observe');
        if ($origins === null || $isCovered || !$this->appliesTo($message, $envelope, $origins)) {
            return $this->wrapped->send($message, $envelope, $origins, $isObserved);
        }
        if ($this->settings->mode === 'observe') {
            return $this->sendAndObserve($message, $envelope, $origins);
        }
        try {
            return $this->checkAndSend($message, $envelope, $origins);
        } catch (\Throwable $error) {
            $this->settings->warn("did not send $origins[0] to every recipient", $error);
            throw $error;
        }
    }

    /** @return array<string, string> Each recipient's status after this message's last send(). */
    public function statusOf(RawMessage $message): array
    {
        return $this->attempts[$message]->status ?? [];
    }

    /** @internal The application's transport, if it has not asked for this one around it. */
    public function configured(): TransportInterface
    {
        return in_array($this->coverage, [Coverage::Marketing, Coverage::None], true)
            ? $this->wrapped->transport : $this;
    }

    public function __toString(): string
    {
        return (string) $this->wrapped->transport;
    }

    /**
     * Keeps the wrapped transport's own methods, such as `messages()` or `getStream()`.
     *
     * @param array<mixed> $arguments
     */
    public function __call(string $method, array $arguments): mixed
    {
        $result = $this->wrapped->transport->$method(...$arguments);
        return $result === $this->wrapped->transport ? $this : $result;
    }

    /** @param non-empty-list<string> $origins */
    private function plan(RawMessage $mail, ?Envelope $to, array $origins): Plan
    {
        $to ??= Envelope::create($mail);
        $transport = $this->wrapped->name();
        return new Plan($mail, $to, $origins, $this->settings, $this->classes, $transport);
    }

    /** @param non-empty-list<string> $origins */
    private function appliesTo(RawMessage $mail, ?Envelope $to, array $origins): bool
    {
        try {
            return $this->coverage === Coverage::Marketing
                ? $this->plan($mail, $to, $origins)->mayBeMarketing()
                : $this->coverage !== Coverage::None;
        } catch (\Throwable $error) {
            $this->settings->warn("cannot tell whether $origins[0] is marketing mail", $error);
            return false;
        }
    }

    /** @param non-empty-list<string> $origins */
    private function checkAndSend(RawMessage $mail, ?Envelope $to, array $origins): ?SentMessage
    {
        $event = $this->wrapped->complete($mail, $to);
        if (method_exists($event, 'isRejected') && $event->isRejected()) {
            return null;
        }
        $attempt = $this->attempts[$mail] ??= new Attempt();
        $plan = $this->plan($event->getMessage(), $event->getEnvelope(), $origins)->read();
        return (new Delivery($plan, $attempt, $this->wrapped, $this->client, $this->settings))
            ->run();
    }

    /** Observes last, because reading a body that is a stream can consume it. */
    private function sendAndObserve(RawMessage $mail, ?Envelope $to, array $origins): ?SentMessage
    {
        $seen = [$mail, $to];
        $sent = $this->wrapped->listen(function (MessageEvent $event) use (&$seen): void {
            $seen = [$event->getMessage(), clone $event->getEnvelope()];
        }, fn () => $this->wrapped->send($mail, $to, $origins, isObserved: true));
        try {
            if ($this->client->isStalled()) {
                throw new Unavailable('the nodes have just timed out');
            }
            $plan = $this->plan($seen[0], $seen[1] ?? Envelope::create($mail), $origins);
            $deadline = $this->settings->failOpenAfter;
            $this->client->observe($plan->recipients, $plan->observation(), $deadline);
        } catch (\Throwable $error) {
            $this->settings->warn('did not observe a message', $error);
        }
        return $sent;
    }
}
