<?php

declare(strict_types=1);

namespace Quell;

/** Whether a message may be sent to one address. */
final class Answer
{
    public readonly ?string $reason;
    public readonly ?\DateTimeImmutable $notBefore;
    public readonly ?string $url;
    /** @var array<string, string> */
    public readonly array $headers;
    public readonly ?string $returnPath;
    private readonly string $decision;
    private readonly bool $isRejected;

    /**
     * @internal
     * @param array<string, mixed> $result
     * @param array{float, float} $fresh The times between which an allow may be used.
     */
    public function __construct(
        public readonly string $address,
        array $result,
        private readonly array $fresh,
        public readonly ?string $streamClass,
    ) {
        $this->decision = $result['decision'] ?? 'unknown';
        $this->isRejected = $result['rejected'] ?? false;
        $this->reason = $result['reason'] ?? null;
        $this->url = $result['url'] ?? null;
        $this->headers = $result['headers'] ?? [];
        $this->returnPath = $result['return_path'] ?? null;
        $due = $result['not_before'] ?? null;
        $this->notBefore = $due === null ? null : new \DateTimeImmutable($due);
    }

    public function maySend(): bool
    {
        $now = microtime(true);
        return $this->wasAllowed() && $this->fresh[0] <= $now && $now < $this->fresh[1];
    }

    public function hasExpired(): bool
    {
        return $this->wasAllowed() && !$this->maySend();
    }

    public function mustDrop(): bool
    {
        return $this->decision === 'deny' && !$this->notBefore;
    }

    public function isUnknown(): bool
    {
        return $this->decision !== 'allow' && $this->decision !== 'deny';
    }

    /** @internal */
    public function isOutage(): bool
    {
        return $this->isUnknown() && !$this->isRejected;
    }

    /** @internal */
    public function lacksLink(): bool
    {
        // Transactional mail gets no link from a node without `public_url`.
        return $this->wasAllowed()
            && ($this->url !== null || $this->streamClass !== 'transactional')
            && !isset($this->url, $this->streamClass, $this->headers['List-Unsubscribe']);
    }

    private function wasAllowed(): bool
    {
        return $this->decision === 'allow' && !$this->notBefore;
    }
}
