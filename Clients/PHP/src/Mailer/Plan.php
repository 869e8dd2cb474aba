<?php

declare(strict_types=1);

namespace Quell\Mailer;

use Symfony\Bridge\Twig\Mime\TemplatedEmail;
use Symfony\Component\Mailer\Envelope;
use Symfony\Component\Mime\Address;
use Symfony\Component\Mime\Email;
use Symfony\Component\Mime\Message;
use Symfony\Component\Mime\RawMessage;

/**
 * @internal Reads a message's stream and recipients. It finds mistakes before any request, so that
 * they spend no frequency cap, and so that observe mode can report them.
 */
final class Plan
{
    public const PREFIX = 'x-quell-';
    private const HEADERS = ['stream', 'topic', 'tag', 'message', 'ref', 'attributes'];

    /** @var list<string> */
    public readonly array $recipients;
    public readonly Copies $copies;
    /** Null for mail that is skipped. */
    public ?string $stream = null;
    public ?string $topic = null;
    /** @var array<string, string> The values of the X-Quell- headers. */
    public array $headers = [];
    /** @var array<string, string> */
    public array $attributes = [];
    private ?string $rule = null;

    /** @param non-empty-list<string> $origins */
    public function __construct(
        private readonly RawMessage $message,
        public readonly Envelope $envelope,
        public readonly array $origins,
        private readonly Settings $settings,
        private readonly StreamClasses $classes,
        private readonly string $transport,
    ) {
        $unique = [];
        foreach ($envelope->getRecipients() as $one) {
            $unique[strtolower($one->getAddress())] ??= $one->getAddress();
        }
        $this->recipients = array_values($unique);
    }

    /** @return non-empty-list<string> The keys of `streams` that apply, the most specific first. */
    public static function originsOf(RawMessage $message, ?string $class): array
    {
        $class ??= $message::class;
        $templates = $message instanceof TemplatedEmail
            ? array_filter([$message->getHtmlTemplate(), $message->getTextTemplate()]) : [];
        return [...$templates, $class, ...array_values(class_parents($class))];
    }

    /** @throws InvalidMessage If enforcement must refuse the message. */
    public function read(): self
    {
        if (!$this->message instanceof Message) {
            throw new InvalidMessage('header', 'cannot read a RawMessage; send an Email');
        }
        $this->readHeaders($this->message);
        $this->chooseStream();
        $this->copies = new Copies($this->message, $this->transport);
        $this->copies->validate($this->stream === null);
        $this->refuseLostTemplate();
        if ($this->stream !== null) {
            $this->refuseUncheckedRecipients(fn () => $this->classes->isMarketing($this->stream));
        }
        return $this;
    }

    /**
     * Such recipients would get marketing mail after opting out, or another person's link.
     *
     * @param \Closure(): ?bool $isMarketing
     */
    public function refuseUncheckedRecipients(\Closure $isMarketing): void
    {
        $header = ProviderFields::withRecipients($this->message);
        if ($header !== null && ($this->copies->needsLink || $isMarketing())) {
            $text = "cannot check the recipients in $header; use To, Cc or Bcc";
            throw new InvalidMessage('recipients', $text);
        }
    }

    /** Whether the mail has the placeholder, or a stream whose class is marketing or unknown. */
    public function mayBeMarketing(): bool
    {
        if (!$this->message instanceof Message) {
            return false;
        }
        if ((new Copies($this->message))->hasPlaceholder()) {
            return true;
        }
        $target = trim($this->message->getHeaders()->getHeaderBody(self::PREFIX . 'stream') ?? '');
        if ($target === '') {
            try {
                [$rule, $target] = $this->configuredTarget();
            } catch (\Throwable $error) {
                $this->settings->warn("cannot classify {$this->origins[0]}", $error);
                [$rule, $target] = $this->listedTarget();
            }
            if ($rule === null || $target === 'skip' || $target === 'refuse') {
                return false;
            }
        }
        return $this->classes->isMarketing(preg_split('~[/:]~', $target)[0]) ?? true;
    }

    /** The external ID belongs to the only address in To. */
    public function refFor(string $address): ?string
    {
        $ref = $this->headers['ref'] ?? null;
        return $ref !== null && (count($this->recipients) === 1 || $this->to() === [$address])
            ? $ref : null;
    }

    /** @return list<string> */
    public function to(): array
    {
        return array_map(fn (Address $one) => $one->getAddress(), $this->copies->entries('To'));
    }

    /** @return array<string, mixed> The fields for POST /v1/observe. */
    public function observation(): array
    {
        try {
            $fields = $this->read()->stream === null
                ? ['outcome' => 'skip'] : ['stream' => $this->stream, 'topic' => $this->topic];
        } catch (InvalidMessage $error) {
            $this->settings->warn("would refuse {$this->sender()}: {$error->getMessage()}");
            $fields = ['outcome' => 'error'];
            if ($error->kind !== 'stream') {
                $fields['rule'] = "error: $error->kind in {$this->sender()}";
            }
        }
        return $fields + ['rule' => $this->rule ?? "unclassified: {$this->sender()}"];
    }

    /** The template or class, or else the author without a `+` part, which may name a recipient. */
    private function sender(): string
    {
        $from = $this->origins[0] === Email::class && $this->message instanceof Email
            ? $this->message->getFrom() : [];
        return $from
            ? 'mail from ' . preg_replace('/\+.*@/', '@', $from[0]->getAddress())
            : $this->origins[0];
    }

    private function readHeaders(Message $message): void
    {
        foreach ($message->getHeaders()->all() as $key => $header) {
            if (!str_starts_with($key, self::PREFIX)) {
                continue;
            }
            [$name, $value] = [substr($key, strlen(self::PREFIX)), trim($header->getBody())];
            if (!in_array($name, self::HEADERS, true)) {
                throw new InvalidMessage('header', "unknown header {$header->getName()}");
            }
            if ($value !== '' && ($this->headers[$name] ??= $value) !== $value) {
                throw new InvalidMessage('header', "{$header->getName()} has two values");
            }
        }
        if (!preg_match('/^[^@]{0,64}$/D', $this->headers['ref'] ?? '')) {
            throw new InvalidMessage('header', 'X-Quell-Ref takes up to 64 bytes, and no address');
        }
        foreach (array_filter(explode(';', $this->headers['attributes'] ?? '')) as $text) {
            $pair = array_map(trim(...), explode('=', $text, 2));
            $this->attributes[$pair[0]] = $pair[1]
                ?? throw new InvalidMessage('header', 'X-Quell-Attributes takes `a=1; b=2`');
        }
    }

    private function chooseStream(): void
    {
        [$this->rule, $target] = $this->configuredTarget();
        if ($target !== 'skip' && $target !== 'refuse') {
            [$this->stream, $this->topic] = self::parse($target);
        }
        if (isset($this->headers['stream'])) {
            $this->rule = 'message';
            [$stream, $topic] = self::parse($this->headers['stream']);
            $this->topic = $topic ?? ($stream === $this->stream ? $this->topic : null);
            $this->stream = $stream;
        }
        $this->topic = $this->headers['topic'] ?? $this->topic;
        if ($this->stream === null && ($target !== 'skip' || $this->topic !== null)) {
            $advice = 'set X-Quell-Stream, or add it to `streams`';
            throw new InvalidMessage('stream', "{$this->sender()} names no stream; $advice");
        }
    }

    /**
     * Since Symfony 6.2, rendering clears the template's name, which a rule may be waiting for.
     * Mail without the placeholder may be a password reset, so it is never refused.
     */
    private function refuseLostTemplate(): void
    {
        if (
            !$this->message instanceof TemplatedEmail || $this->origins[0] !== $this->message::class
            || in_array($this->rule, ['message', 'callback'], true)
        ) {
            return;
        }
        [, $applied] = $this->listedTarget();
        $streams = $this->settings->streams;
        $templates = preg_grep('~[./]~', array_keys($streams));
        $others = array_diff(array_map(fn ($name) => $streams[$name], $templates), [$applied]);
        $advice = 'set X-Quell-Stream on mail that you render before sending';
        $mail = "a {$this->origins[0]} without a template's name";
        foreach ($this->copies->needsLink ? array_diff($others, ['skip', 'refuse']) : [] as $one) {
            if ($this->classes->isMarketing(self::parse($one)[0])) {
                throw new InvalidMessage('stream', "$mail may be `$one` or `$applied`; $advice");
            }
        }
        if ($others) {
            $this->settings->warn("applies `$applied` to $mail; $advice");
        }
    }

    /** @return array{?string, string} The rule's name and its target. */
    private function configuredTarget(): array
    {
        $target = $this->settings->classify?->__invoke($this->message);
        return $target !== null ? ['callback', $target] : $this->listedTarget();
    }

    /** @return array{?string, string} The same, without `classify`. */
    private function listedTarget(): array
    {
        foreach ($this->origins as $name) {
            if (isset($this->settings->streams[$name])) {
                return [$name, $this->settings->streams[$name]];
            }
        }
        return [null, $this->settings->unclassified];
    }

    /** @return array{string, ?string} */
    private static function parse(string $target): array
    {
        return preg_match(Settings::TARGET, $target, $found) ? [$found[1], $found[2] ?? null]
            : throw new InvalidMessage('stream', "`$target` is not STREAM or STREAM/TOPIC");
    }
}
