<?php

declare(strict_types=1);

namespace Quell\Mailer;

use Quell\Answer;
use Quell\Client;
use Quell\Refused;
use Symfony\Component\Mailer\Exception\HttpTransportException;
use Symfony\Component\Mailer\Exception\TransportExceptionInterface;
use Symfony\Component\Mailer\SentMessage;
use Symfony\Component\Mime\Address;

/** @internal Checks the recipients of one message, and sends the allowed copies. */
final class Delivery
{
    /** Symfony has no exception classes for these. */
    private const CONNECTION_ERROR = '/^(Connection|Failed to authenticate|Could not reach)/';
    /** Symfony's messages for an SMTP reply, a broken connection and an exhausted failover. */
    private const OUTAGE
        = '/^(Expected response code|Unable to (read|write|connect)|(All|No) transports f)/';
    /** SparkPost and Mailgun use status 420. */
    private const THROTTLED_CODES
        = [420, 429, 'Throttling', 'ThrottlingException', 'TooManyRequestsException'];
    /** The words of SES, also over SMTP, and of Resend, whose exception has no code. */
    private const THROTTLED_TEXT = '/Maximum sending rate exceeded|Reason: Too many requests/i';

    private readonly ?Progress $job;
    /** Identifies the message in a later attempt. */
    private readonly string $fingerprint;
    private bool $isMarketing = false;
    /** @var list<SentMessage|null> */
    private array $sent = [];
    private ?TransportExceptionInterface $error = null;
    /** @var list<\DateTimeImmutable> */
    private array $due = [];

    public function __construct(
        private readonly Plan $plan,
        private readonly Attempt $attempt,
        private readonly WrappedTransport $wrapped,
        private readonly Client $client,
        private readonly Settings $settings,
    ) {
        $this->job = Progress::$current;
        $content = $plan->headers['message']
            ?? ($this->job?->isDeliveryJob ? '' : $plan->copies->content());
        $this->fingerprint = substr(hash('sha256', "{$plan->origins[0]}\0$content"), 0, 20);
    }

    /** Whether a mail server has refused a message for good. */
    public static function isRefusal(TransportExceptionInterface $error): bool
    {
        return str_starts_with($error->getMessage(), 'Expected response code')
            && $error->getCode() >= 500;
    }

    public static function isConnectionError(TransportExceptionInterface $error): bool
    {
        return (bool) preg_match(self::CONNECTION_ERROR, $error->getMessage());
    }

    /** Laravel's own transports wrap the exception of the provider's SDK. */
    public static function isThrottled(?\Throwable $error): bool
    {
        if ($error === null) {
            return false;
        }
        $status = match (true) {
            $error instanceof HttpTransportException => $error->getResponse()->getInfo('http_code'),
            method_exists($error, 'getAwsErrorCode') => $error->getAwsErrorCode(),
            default => $error->getCode(),
        };
        return in_array($status, self::THROTTLED_CODES, true)
            || preg_match(self::THROTTLED_TEXT, $error->getMessage())
            || self::isThrottled($error->getPrevious());
    }

    /** An error of unknown meaning may be a rejection, which a retry would only repeat. */
    public static function isTemporary(\Throwable $error): bool
    {
        if (self::isThrottled($error)) {
            return true;
        }
        if (!$error instanceof TransportExceptionInterface) {
            return false;
        }
        if (self::isConnectionError($error)) {
            return true;
        }
        if ($error instanceof HttpTransportException) {
            $status = $error->getResponse()->getInfo('http_code');
            return $status >= 500 || in_array($status, [408, 429], true);
        }
        return preg_match(self::OUTAGE, $error->getMessage()) && !self::isRefusal($error);
    }

    public function run(): ?SentMessage
    {
        if (!$this->plan->recipients) {
            throw new InvalidMessage('header', 'the message has no recipient');
        }
        $pending = $this->resume();
        if ($pending && $this->plan->stream === null) {
            $this->transmit($pending, 'unchecked', null);
        } elseif ($pending) {
            $this->sendChecked($pending);
        }
        $failed = in_array('unsent', $this->attempt->status, true);
        if ($this->due) {
            $due = $failed ? null : min($this->due);
            throw $this->notSent('a function postponed the message', $due);
        }
        if ($this->error && ($failed || !$this->sent)) {
            throw $this->error;
        }
        $this->attempt->unfinished = '';
        return $this->sent[0] ?? null;
    }

    /** @return list<string> The recipients whom no failed attempt of this object or job reached. */
    private function resume(): array
    {
        $attempt = $this->attempt;
        if (!str_starts_with($attempt->unfinished, $this->fingerprint)) {
            $attempt->unfinished = $this->fingerprint . ($this->job ?? new Progress())->id;
            $attempt->status = [];
        }
        $delivered = array_intersect($attempt->status, ['sent', 'unchecked']);
        $attempt->status = [];
        foreach ($this->plan->recipients as $address) {
            $attempt->status[$address] = $delivered[$address]
                ?? ($this->job?->takeEarlier($this->fingerprint, $address) ? 'sent' : 'unsent');
        }
        return array_keys($attempt->status, 'unsent', true);
    }

    private function notSent(string $text, ?\DateTimeImmutable $due = null): NotSent
    {
        $class = $this->job->errorClass ?? NotSent::class;
        return new $class($text, $due);
    }

    private function failsOpen(): bool
    {
        return $this->settings->failsOpen($this->plan->stream) && !$this->plan->copies->needsLink;
    }

    /** @return array<string, mixed> Named arguments for the client. */
    private function question(string $tagName): array
    {
        return [
            'stream' => $this->plan->stream,
            'topic' => $this->plan->topic,
            'attributes' => $this->plan->attributes,
            $tagName => $this->plan->headers['tag'] ?? null,
            'message' => $this->plan->headers['message'] ?? $this->attempt->unfinished,
            'deadline' => $this->failsOpen() ? $this->settings->failOpenAfter : null,
            'failsOpen' => $this->failsOpen(),
        ];
    }

    /** @param list<string> $addresses */
    private function sendChecked(array $addresses): void
    {
        // Otherwise each queued newsletter would hold up the password resets for a whole deadline.
        if ($this->job?->isDeliveryJob && !$this->failsOpen() && $this->client->isStalled()) {
            throw $this->notSent('Quell cannot decide: the nodes have just timed out');
        }
        $refs = array_map($this->plan->refFor(...), $addresses);
        $answers = $this->client->prepare($addresses, ...$this->question('tag'), refs: $refs)->all;
        $this->isMarketing = in_array('marketing', array_column($answers, 'streamClass'), true);
        if ($this->isMarketing) {
            $this->settings->noteMarketing($this->plan->stream);
        }
        $this->plan->refuseUncheckedRecipients(fn (): bool => $this->isMarketing);
        $groups = $this->groups(array_filter($answers, $this->admit(...)));
        $urls = array_column(array_merge(...$groups), 'url');
        if ($this->plan->copies->needsLink && in_array(null, $urls, true)) {
            throw new Refused('cannot replace QUELL_UNSUBSCRIBE_URL: the node has no `public_url`');
        }
        if (count($groups) > 1) {
            $this->plan->copies->bufferAttachments();
        }
        foreach ($groups as $group) {
            if ($group = array_values(array_filter($group, $this->isStillAllowed(...)))) {
                $this->transmit(
                    array_column($group, 'address'),
                    array_filter($group, fn ($one) => $one->isUnknown()) ? 'unchecked' : 'sent',
                    count($group) === 1 ? $group[0] : null,
                );
            }
        }
    }

    private function isStillAllowed(Answer $answer): bool
    {
        return !$answer->hasExpired() || $this->admit(
            $this->client->check([$answer->address], ...$this->question('uncountedTag'))->all[0],
        );
    }

    /** Whether to send to a recipient. Records the reason if not. */
    private function admit(Answer $answer): bool
    {
        if ($answer->isUnknown()) {
            if (!$this->failsOpen() || !$answer->isOutage()) {
                throw $this->notSent("Quell cannot decide: $answer->reason");
            }
            $this->settings->warn("sends {$this->plan->stream} mail unchecked: $answer->reason");
        } elseif ($answer->notBefore) {
            $this->attempt->status[$answer->address] = 'postponed';
            $this->due[] = $answer->notBefore;
        } elseif ($answer->mustDrop()) {
            $status = $answer->reason === 'invalid' ? 'invalid' : 'suppressed';
            $this->attempt->status[$answer->address] = $status;
            $origin = $this->plan->origins[0];
            $this->settings->warn("dropped a recipient of $origin: $answer->reason");
        }
        return $this->attempt->status[$answer->address] === 'unsent';
    }

    /**
     * Transactional mail stays one message, unless it has a link or has lost everyone in To.
     *
     * @param array<Answer> $answers
     * @return list<array<Answer>>
     */
    private function groups(array $answers): array
    {
        $isWhole = count($answers) === count($this->plan->recipients)
            || array_intersect(array_column($answers, 'address'), $this->plan->to());
        return $isWhole && !$this->isMarketing && !$this->plan->copies->needsLink
            ? [$answers] : array_chunk($answers, 1);
    }

    /**
     * @param list<string> $addresses
     * @return array{\Symfony\Component\Mime\Message, CopyEnvelope}
     */
    private function copyFor(array $addresses, ?Answer $answer, string $transport): array
    {
        $enforces = $this->settings->mode === 'enforce';
        $copies = $this->plan->copies;
        $added = $enforces && $this->isMarketing ? $answer->headers : [];
        $copy = $copies->build($answer?->url, $added);
        // An API transport would show the return path as the author.
        if (!preg_match('~^smtps?://(?!sendmail$)~', $transport)) {
            $entries = $copies->narrowHeaders($copy, $addresses);
            if ($added) {
                ProviderFields::keepHeaders($copy, $transport);
            }
            return [$copy, new CopyEnvelope($this->plan->envelope, $entries)];
        }
        $entries = array_map(fn (string $one) => new Address($one), $addresses);
        $envelope = new CopyEnvelope($this->plan->envelope, $entries);
        if ($enforces && $this->settings->returnPath && $answer?->returnPath) {
            $envelope->setSender(new Address($answer->returnPath));
        }
        return [$copy, $envelope];
    }

    /** @param list<string> $addresses */
    private function transmit(array $addresses, string $outcome, ?Answer $answer): void
    {
        try {
            $this->sent[] = $this->wrapped->sendCopy(
                fn (string $transport): array => $this->copyFor($addresses, $answer, $transport),
            );
            $this->job?->record($this->fingerprint, $addresses);
        } catch (TransportExceptionInterface $error) {
            // One recipient's failure must not stop the others, but a failed connection does.
            if (self::isConnectionError($error)) {
                throw $error;
            }
            // A queue decides by this error whether to retry, so a rejection must not replace it.
            if (!$this->error || !self::isTemporary($this->error)) {
                $this->error = $error;
            }
            $this->settings->warn("could not deliver a copy of {$this->plan->origins[0]}", $error);
            $outcome = self::isRefusal($error) ? 'refused' : 'unsent';
        }
        foreach ($addresses as $address) {
            $this->attempt->status[$address] = $outcome;
        }
    }
}
