<?php

declare(strict_types=1);

namespace Quell\Mailer;

use Psr\Log\LoggerInterface;
use Quell\Fake;
use Symfony\Component\Mime\Message;

/** The validated options of QuellTransport. */
final class Settings
{
    private const NAME = '[a-z0-9][a-z0-9._-]*';
    /** @internal */
    public const TARGET = '~^(' . self::NAME . ')(?:[/:](' . self::NAME . '|\*))?$~D';

    public readonly ?\Closure $classify;
    private bool $isLogging = false;

    /**
     * @param string $unclassified STREAM, STREAM/TOPIC, `skip` or `refuse`.
     * @param array<string, string> $streams The same, by class or Twig template.
     * @param (callable(Message): ?string)|null $classify
     * @param list<string> $failOpenStreams
     */
    public function __construct(
        public readonly string $unclassified,
        public readonly string $mode = 'enforce',
        public readonly array $streams = [],
        ?callable $classify = null,
        private array $failOpenStreams = [],
        public readonly float $failOpenAfter = 1,
        public readonly bool $returnPath = true,
        private readonly ?LoggerInterface $logger = null,
    ) {
        $this->classify = $classify === null ? null : $classify(...);
        $transactional = '/^(?!marketing$)' . self::NAME . '$/D';
        $problem = match (true) {
            !in_array($mode, ['observe', 'suppress', 'enforce'], true)
                => '`mode` must be observe, suppress or enforce',
            (bool) preg_grep(self::TARGET, [$unclassified, ...$streams], PREG_GREP_INVERT)
                => '`unclassified` and `streams` take STREAM[/TOPIC], skip or refuse',
            (bool) preg_grep($transactional, $failOpenStreams, PREG_GREP_INVERT)
                => '`fail_open_streams` takes only transactional streams, without a topic',
            $failOpenAfter <= 0 => '`fail_open_after` must be positive',
            default => null,
        };
        if ($problem) {
            throw new \InvalidArgumentException($problem);
        }
    }

    /** @param array<string, mixed> $config The constructor's arguments in snake case. */
    public static function fromConfig(array $config): self
    {
        $camel = fn (string $name): string => lcfirst(str_replace('_', '', ucwords($name, '_')));
        return new self(...array_combine(array_map($camel, array_keys($config)), $config));
    }

    /** @internal A test double that also knows the streams and topics of these settings. */
    public function fake(): Fake
    {
        $streams = ['marketing' => ['news', 'offers']];
        foreach (array_diff([$this->unclassified, ...$this->streams], ['skip', 'refuse']) as $one) {
            preg_match(self::TARGET, $one, $found);
            $streams[$found[1]][] = $found[2] ?? '*';
        }
        return new Fake($streams, ['transactional', ...$this->failOpenStreams]);
    }

    /** @internal */
    public function failsOpen(?string $stream): bool
    {
        return in_array($stream, $this->failOpenStreams, true);
    }

    /** @internal */
    public function noteMarketing(string $stream): void
    {
        if ($this->failsOpen($stream)) {
            $this->failOpenStreams = array_diff($this->failOpenStreams, [$stream]);
            $this->warn("ignores the marketing stream $stream in fail_open_streams");
        }
    }

    /** @internal Omits the addresses in $cause, which mail servers and providers often quote. */
    public function warn(string $text, ?\Throwable $cause = null): void
    {
        if ($cause) {
            $hide = fn (array $word) => str_contains($word[0], '@') ? '[address]' : $word[0];
            $text .= ': ' . preg_replace_callback('/\S+/', $hide, $cause->getMessage());
        }
        // A logger that sends mail can cause another warning.
        if (!$this->logger || $this->isLogging) {
            error_log("Quell $text");
            return;
        }
        $this->isLogging = true;
        try {
            $this->logger->warning("Quell $text");
        } finally {
            $this->isLogging = false;
        }
    }
}
