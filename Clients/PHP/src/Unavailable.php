<?php

declare(strict_types=1);

namespace Quell;

/** No node carried out the request before the deadline. */
final class Unavailable extends \RuntimeException
{
    /**
     * The code if a proxy responded with 404, or only some nodes refused the request. Mail then
     * never fails open, because a wrong URL or key would turn the checks off for good.
     */
    public const REJECTED = -1;
}
