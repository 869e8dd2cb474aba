<?php

declare(strict_types=1);

namespace Quell\Mailer;

/** @internal The copies that a queued job has delivered in all its attempts, as hashes. */
final class Progress
{
    /** The progress of the job that this worker is running. */
    public static ?self $current = null;

    public readonly string $id;
    /** False for a job that has not tried to send checked mail. */
    public bool $hasMail = false;
    /** @var list<string> The copies of this attempt. */
    public array $added = [];
    /** @var array<string, int> */
    private array $unmatched;

    /**
     * @param list<string> $earlier
     * @param bool $isDeliveryJob True for the framework's own job for a message, which is the same
     *     message even if a retry renders other text.
     * @param class-string<NotSent> $errorClass
     * @param \Closure|null $save Called after each copy, if the queue has a place for progress.
     */
    public function __construct(
        ?string $id = null,
        public readonly array $earlier = [],
        public readonly bool $isDeliveryJob = false,
        public readonly string $errorClass = NotSent::class,
        private readonly ?\Closure $save = null,
    ) {
        $this->id = $id ?? bin2hex(random_bytes(16));
        $this->unmatched = array_count_values($earlier);
    }

    /** @param list<string> $addresses The recipients of one delivered copy. */
    public function record(string $message, array $addresses): void
    {
        foreach ($addresses as $address) {
            $this->added[] = self::key($message, $address);
        }
        $this->save?->__invoke();
    }

    /** Each earlier copy counts once, because a job may send one message twice on purpose. */
    public function takeEarlier(string $message, string $address): bool
    {
        $this->hasMail = true;
        $key = self::key($message, $address);
        return isset($this->unmatched[$key]) && --$this->unmatched[$key] >= 0;
    }

    private static function key(string $message, string $address): string
    {
        return substr(hash('sha256', $message . $address), 0, 20);
    }
}
