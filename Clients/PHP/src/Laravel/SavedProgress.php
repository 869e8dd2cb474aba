<?php

declare(strict_types=1);

namespace Quell\Laravel;

use Illuminate\Cache\ArrayStore;
use Illuminate\Contracts\Foundation\Application;
use Quell\Mailer\Progress;

/**
 * @internal Keeps a job's progress in the cache, and saves it after each copy.
 *
 * The list of copies is split into numbered pages, so that the cost of a save does not grow with
 * the number of recipients. Each attempt starts a new page. A failure is logged, and not thrown.
 */
final class SavedProgress
{
    /** Long enough for a manual `queue:retry`. */
    private const SECONDS = 30 * 86_400;
    /** A full page takes about 3 KB. */
    private const PAGE_COPIES = 100;

    public readonly Progress $progress;
    private int $earlierPages = 0;
    /** How many of this attempt's copies the cache has. */
    private int $savedCopies = 0;
    private bool $isSaved = true;
    private bool $hasWarned = false;

    public function __construct(
        private readonly Application $app,
        private readonly string $id,
        bool $isDeliveryJob,
    ) {
        $pages = [];
        try {
            while ($page = $app['cache']->get($this->key(count($pages)))) {
                $pages[] = $page;
            }
        } catch (\Throwable $error) {
            $this->warn('read', $error);
        }
        $this->earlierPages = count($pages);
        $earlier = array_merge(...$pages);
        $this->progress = new Progress($id, $earlier, $isDeliveryJob, save: $this->save(...));
    }

    /** False if the last save failed. A timeout that interrupts a save does not count. */
    public function isSaved(): bool
    {
        return $this->isSaved;
    }

    /** The job may have rolled back a transaction in the database that holds the cache. */
    public function saveAgain(): void
    {
        if ($this->progress->added) {
            $this->savedCopies = 0;
            $this->save();
        }
    }

    public function delete(): void
    {
        $pages = $this->earlierPages + ceil(count($this->progress->added) / self::PAGE_COPIES);
        try {
            for ($page = 0; $page < $pages; $page++) {
                $this->app['cache']->forget($this->key($page));
            }
        } catch (\Throwable $error) {
            $this->warn('delete', $error);
        }
    }

    private function save(): void
    {
        try {
            while ($this->savedCopies < count($this->progress->added)) {
                $page = intdiv($this->savedCopies, self::PAGE_COPIES);
                $first = $page * self::PAGE_COPIES;
                $copies = array_slice($this->progress->added, $first, self::PAGE_COPIES);
                $this->put($this->key($this->earlierPages + $page), $copies);
                $this->savedCopies = $first + count($copies);
            }
            $this->isSaved = true;
        } catch (\Throwable $error) {
            $this->isSaved = false;
            $this->warn('save', $error);
        }
    }

    private function put(string $key, mixed $value): void
    {
        if (!$this->app['cache']->put($key, $value, self::SECONDS)) {
            throw new \RuntimeException('the cache did not store it');
        }
        if ($this->app['cache']->getStore() instanceof ArrayStore) {
            throw new \RuntimeException('the `array` cache ends with the worker');
        }
    }

    /** Release 0.5.0 wrote the whole list under the first page's key. */
    private function key(int $page): string
    {
        return $page === 0 ? "quell:$this->id" : "quell:$this->id:$page";
    }

    private function warn(string $action, \Throwable $error): void
    {
        if (!$this->hasWarned) {
            $this->hasWarned = true;
            $this->app['log']->warning(
                "Quell could not $action the progress of job $this->id: {$error->getMessage()}",
            );
        }
    }
}
