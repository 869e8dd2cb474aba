<?php

declare(strict_types=1);

namespace Quell;

/** No node carried out the request before the deadline. */
final class Unavailable extends \RuntimeException
{
    /**
     * The code if a proxy or only some nodes rejected the request, for example with 404. Mail then
     * never fails open, because a wrong URL or key would turn the checks off for good.
     */
    public const REJECTED = -1;
}
